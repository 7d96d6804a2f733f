// Observes a transport during every check, and reports violated invariants with their source location.

import type { Udp } from "../../../context.ts";
import type { Corosync } from "../../../mod.ts";
import type { TransportConnection, TransportView, TransportViewSink } from "../../../transport.ts";
import { recordEvidence } from "../evidence.ts";
import { type PluginFunction, Violation } from "../finding.ts";
import { messageOf } from "../harness.ts";

export class TransportObserver {
  readonly #open: PluginFunction;
  /** The first violation. */
  #violation: Violation | undefined;
  /** The last view of each open node. */
  readonly #views = new Map<string, TransportView>();
  /** The ring history of each node. */
  readonly #rings = new Map<string, string[]>();
  /** Makes the network reorder datagrams. */
  reorders = false;
  /** The last datagram that a check has forged. Its arrival is the evidence of that check. */
  forged: Uint8Array | undefined;

  /** `open`: the default source location. */
  constructor(open: PluginFunction) {
    this.#open = open;
  }

  /** Runs `work`. An observed violation replaces its error, because it explains the failure better. */
  async during(work: () => Promise<void>): Promise<void> {
    // Take over unhandled rejections, which the test runner would otherwise attribute to the test.
    const others = process.listeners("unhandledRejection");
    const onRejection = (reason: unknown): void =>
      void this.#report("errors-are-log-lines", `an unhandled error: ${messageOf(reason)}`, reason);
    process.removeAllListeners("unhandledRejection").on("unhandledRejection", onRejection);
    try {
      await work();
    } catch (error) {
      throw this.#violation ?? error;
    } finally {
      process.removeListener("unhandledRejection", onRejection);
      for (const other of others) process.on("unhandledRejection", other);
    }
    if (this.#violation !== undefined) throw this.#violation;
  }

  #report(rule: string, seen: string, trace: unknown = new Error("here")): Violation {
    const broken = new Violation(rule, seen, trace instanceof Error ? trace : undefined, this.#open);
    this.#violation ??= broken;
    return broken;
  }

  denied(text: string): void {
    this.#report("declares-what-it-uses", text);
  }

  /** Wraps the sink and the connection of a node. */
  node(self: string, sink: TransportViewSink): ObservedNode {
    let isClosed = false;
    const refuseLate = (what: string): void => {
      if (isClosed) this.#report("closes-twice", `${self} was given ${what} after \`close\` had resolved`);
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
          // An async function fits the type, and its rejection would stop the node too.
          if (answer instanceof Promise)
            answer.catch((error: unknown) =>
              this.#report("send-never-throws", `\`send\` rejected: ${messageOf(error)}`, error),
            );
        } catch (error) {
          throw this.#report("send-never-throws", `\`send\` threw: ${messageOf(error)}`, error);
        }
      },
      close: async () => {
        try {
          await connection.close();
        } catch (error) {
          throw this.#report("closes-twice", `\`close\` rejected: ${messageOf(error)}`, error);
        }
        closed();
      },
    };
  }

  #view(self: string, view: TransportView): void {
    const { ring, members, quorate } = view;
    const shown = `the view ${JSON.stringify(view)}`;
    recordEvidence("is-in-its-views");
    if (!members.includes(self)) this.#report("is-in-its-views", `${self} got ${shown}`);

    const rings = this.#rings.get(self) ?? [];
    if (rings.length > 1) recordEvidence("names-rings-once");
    if (rings.includes(ring) && rings.at(-1) !== ring)
      this.#report("names-rings-once", `${self} got ${shown}, after another ring had come in between`);
    if (rings.at(-1) !== ring) this.#rings.set(self, [...rings, ring]);

    this.#views.set(self, view);
    for (const [node, other] of this.#views) {
      const isApart = other.ring !== ring && !other.members.some((member) => members.includes(member));
      if (isApart) recordEvidence("one-quorum");
      if (quorate && other.quorate && isApart)
        this.#report("one-quorum", `${self} got ${shown}, while ${node} was in ${JSON.stringify(other)}`);
    }
  }

  #arrive(bytes: Uint8Array): void {
    if (this.forged !== undefined && Buffer.compare(bytes, this.forged) === 0) recordEvidence();
  }

  corosync(daemon: Corosync): Corosync {
    const join: Corosync["join"] = (group, receive) =>
      daemon.join(group, (event) => {
        if (event.type === "message") this.#arrive(event.bytes);
        receive(event);
      });
    return { ...daemon, join };
  }

  /** Wraps a network to catch errors of the receiver and to reorder datagrams on request. */
  udp(udp: Udp): Udp {
    return {
      bind: async (local, receive) => {
        const socket = await udp.bind(local, (bytes, address, port) => {
          this.#arrive(bytes);
          try {
            receive(bytes, address, port);
          } catch (error) {
            const seen = `it threw when ${bytes.length} bytes came from ${address}:${port}: ${messageOf(error)}`;
            this.#report("errors-are-log-lines", seen, error);
          }
        });

        // To reorder, hold one datagram back until the next has been sent, or until the next turn.
        let sendDelayed: (() => void) | undefined;
        const release = (): void => {
          sendDelayed?.();
          sendDelayed = undefined;
        };

        return {
          port: socket.port,
          send: (bytes, address, port) => {
            if (!this.reorders || sendDelayed !== undefined) {
              socket.send(bytes, address, port);
              release();
              return;
            }
            const copy = Uint8Array.from(bytes);
            sendDelayed = () => socket.send(copy, address, port);
            setImmediate(release);
          },
          close: () => socket.close(),
        };
      },
    };
  }
}

export interface ObservedNode {
  readonly sink: TransportViewSink;
  readonly connection: (connection: TransportConnection) => TransportConnection;
}
