// Looks on while a transport works, in every check: what it may never do is seen wherever it happens, and told with the place in the author's file.

import type { Udp } from "../../../context.ts";
import type { TransportConnection, TransportView, TransportViewSink } from "../../../transport.ts";
import { Broken, type Work } from "../finding.ts";

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The transport of some nodes, from the moment on at which the first one opens. */
export class TransportWatch {
  readonly #open: Work;
  /** The first thing that was wrong. */
  #broken: Broken | undefined;
  /** The last view of each node that is open. */
  readonly #views = new Map<string, TransportView>();
  /** Rings that each node was in, the present one last. */
  readonly #rings = new Map<string, string[]>();
  /** The network changes the order of datagrams. */
  disorder = false;

  /** `open`: where the author looks first when no better place is known. */
  constructor(open: Work) {
    this.#open = open;
  }

  /** Does the work. What was seen meanwhile explains a failure better than the failure itself. */
  async during(work: () => Promise<void>): Promise<void> {
    // A test runner would take such an error for one of the test.
    const others = process.listeners("unhandledRejection");
    const hear = (reason: unknown): void =>
      void this.#tell("errors-are-log-lines", `an error that nobody handles: ${textOf(reason)}`, reason);
    process.removeAllListeners("unhandledRejection").on("unhandledRejection", hear);
    try {
      await work();
    } catch (error) {
      throw this.#broken ?? error;
    } finally {
      process.removeListener("unhandledRejection", hear);
      for (const other of others) process.on("unhandledRejection", other);
    }
    if (this.#broken !== undefined) throw this.#broken;
  }

  #tell(rule: string, seen: string, trace: unknown = new Error("here")): Broken {
    const broken = new Broken(rule, seen, { work: this.#open, ...(trace instanceof Error ? { trace } : {}) });
    this.#broken ??= broken;
    return broken;
  }

  /** It asked for something that its permissions do not allow. */
  denied(text: string): void {
    this.#tell("declares-what-it-uses", text);
  }

  /** The sink of a node, and what becomes of its connection. */
  node(self: string, sink: TransportViewSink): NodeWatch {
    let isClosed = false;
    const refuseLate = (what: string): void => {
      if (isClosed) this.#tell("closes-twice", `${self} was given ${what} after \`close\` had resolved`);
    };
    return {
      sink: {
        datagram: (from, link, bytes) => {
          refuseLate("a datagram");
          sink.datagram(from, link, bytes);
        },
        view: (view) => {
          refuseLate("a view");
          if (!isClosed) this.#view(self, view);
          sink.view(view);
        },
      },
      connection: (connection) =>
        this.#connection(connection, () => {
          isClosed = true;
          this.#views.delete(self);
        }),
    };
  }

  #connection(connection: TransportConnection, closed: () => void): TransportConnection {
    return {
      links: connection.links,
      send: (to, link, bytes) => {
        try {
          const answer: unknown = connection.send(to, link, bytes);
          // An async function fits the type, and its errors would end the node as well.
          if (answer instanceof Promise)
            answer.catch((error: unknown) =>
              this.#tell("send-never-throws", `\`send\` rejected: ${textOf(error)}`, error),
            );
        } catch (error) {
          throw this.#tell("send-never-throws", `\`send\` threw: ${textOf(error)}`, error);
        }
      },
      close: async () => {
        try {
          await connection.close();
        } catch (error) {
          throw this.#tell("closes-twice", `\`close\` rejected: ${textOf(error)}`, error);
        }
        closed();
      },
    };
  }

  #view(self: string, view: TransportView): void {
    const { ring, members, quorate } = view;
    const shown = `the view ${JSON.stringify(view)}`;
    if (!members.includes(self)) this.#tell("is-in-its-views", `${self} was told of ${shown}`);
    const rings = this.#rings.get(self) ?? [];
    if (rings.includes(ring) && rings.at(-1) !== ring)
      this.#tell("names-rings-once", `${self} was told of ${shown}, after another ring had come in between`);
    if (rings.at(-1) !== ring) this.#rings.set(self, [...rings, ring]);
    this.#views.set(self, view);
    for (const [node, other] of this.#views) {
      const isApart = other.ring !== ring && !other.members.some((member) => members.includes(member));
      if (quorate && other.quorate && isApart)
        this.#tell("one-quorum", `${self} was told of ${shown}, while ${node} was in ${JSON.stringify(other)}`);
    }
  }

  /** A network that hands errors of the receiver over, and changes the order when it is told to. */
  udp(udp: Udp): Udp {
    return {
      bind: async (local, receive) => {
        const socket = await udp.bind(local, (bytes, address, port) => {
          try {
            receive(bytes, address, port);
          } catch (error) {
            const seen = `it threw when ${bytes.length} bytes came from ${address}:${port}: ${textOf(error)}`;
            this.#tell("errors-are-log-lines", seen, error);
          }
        });
        let held: (() => void) | undefined;
        const release = (): void => {
          held?.();
          held = undefined;
        };
        return {
          port: socket.port,
          send: (bytes, address, port) => {
            if (!this.disorder || held !== undefined) {
              socket.send(bytes, address, port);
              release();
              return;
            }
            const copy = Uint8Array.from(bytes);
            held = () => socket.send(copy, address, port);
            setImmediate(release);
          },
          close: () => socket.close(),
        };
      },
    };
  }
}

/** One node under watch. */
export interface NodeWatch {
  /** What the transport gets. */
  readonly sink: TransportViewSink;
  /** What the checks get of what it has opened. */
  readonly connection: (connection: TransportConnection) => TransportConnection;
}
