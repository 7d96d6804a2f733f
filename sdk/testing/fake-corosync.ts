// In-memory corosync daemons, one per node, with totally ordered groups, partitions and daemon crashes.

import type { Corosync, CorosyncEvent, CorosyncProcess, CorosyncVotes } from "../corosync.ts";
import { AgentError } from "../errors.ts";

/** The fake corosync daemons of a cluster. */
export interface FakeCorosync {
  /** The daemon of a node, as `ctx.corosync`. */
  daemon(node: string): Corosync;
  /** Delivers these bytes to all group members, as if from that process. */
  forge(bytes: Uint8Array, from: CorosyncProcess): void;
  /** Partitions these nodes from the others. */
  cut(...nodes: readonly string[]): void;
  /** Ends the partition. */
  heal(): void;
  /** Stops the daemon of a node; `start` restarts it. */
  end(node: string): void;
  start(node: string): void;
  /** Sets the vote counts of all daemons. */
  setVotes(votes: CorosyncVotes): void;
}

interface Member extends CorosyncProcess {
  readonly group: string;
  readonly receive: (event: CorosyncEvent) => void;
}

class Daemons implements FakeCorosync {
  /** The `nodeid` is the index plus 1. */
  readonly #nodes: readonly string[];
  #members: readonly Member[] = [];
  readonly #ended = new Set<number>();
  #partitioned: ReadonlySet<number> = new Set();
  #rings = 1;
  #pids = 100;
  #votes: CorosyncVotes | undefined;
  #waiting: (() => void)[] = [];

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  #id(node: string): number {
    return this.#nodes.indexOf(node) + 1;
  }

  /** Events are delivered in order, in the next turn of the event loop. */
  #later(emit: () => void): void {
    if (this.#waiting.length === 0) {
      setImmediate(() => {
        const waiting = this.#waiting;
        this.#waiting = [];
        for (const deliver of waiting) deliver();
      });
    }
    this.#waiting.push(emit);
  }

  #canReach(a: number, b: number): boolean {
    return this.#partitioned.has(a) === this.#partitioned.has(b) && !this.#ended.has(a) && !this.#ended.has(b);
  }

  #emit(member: Member, event: CorosyncEvent): void {
    this.#later(() => {
      if (this.#members.includes(member) || event.type === "lost") member.receive(event);
    });
  }

  #emitMembership(): void {
    for (const member of this.#members) {
      const ring = `${this.#partitioned.has(member.node) ? "b" : "a"}.${this.#rings}`;
      const seen = this.#members.filter(
        (peer) => peer.group === member.group && this.#canReach(peer.node, member.node),
      );
      const members = seen.map(({ node, pid }) => ({ node, pid }));
      const here = this.#nodes.filter((_, place) => this.#canReach(place + 1, member.node)).length;
      this.#emit(member, { type: "members", ring, members });
      this.#emit(member, { type: "quorum", ring, quorate: here * 2 > this.#nodes.length });
      if (this.#votes !== undefined) this.#emit(member, { type: "votes", votes: this.#votes });
    }
  }

  daemon(name: string): Corosync {
    const node = this.#id(name);
    const refuseEnded = (): void => {
      if (this.#ended.has(node)) throw new AgentError("generic", "Corosync does not answer on this machine.");
    };

    return {
      nodes: async () => {
        refuseEnded();
        return this.#nodes.map((nodeName, place) => ({ id: place + 1, name: nodeName, addresses: [] }));
      },
      join: async (group, receive) => {
        refuseEnded();
        const other = this.#members.find((peer) => peer.group === group && peer.node === node);
        if (other !== undefined)
          throw new AgentError("generic", `The group "${group}" is used by another program: process ${other.pid}.`);

        this.#pids += 1;
        const member: Member = { node, pid: this.#pids, group, receive };
        this.#members = [...this.#members, member];
        this.#emitMembership();

        return {
          self: { node, pid: member.pid },
          send: (bytes) => {
            const copy = Uint8Array.from(bytes);
            for (const peer of this.#members) {
              if (peer.group !== group || !this.#canReach(peer.node, node) || !this.#members.includes(member)) continue;
              this.#emit(peer, { type: "message", from: { node, pid: member.pid }, bytes: copy });
            }
          },
          close: async () => {
            if (!this.#members.includes(member)) return;
            this.#members = this.#members.filter((peer) => peer !== member);
            this.#emitMembership();
          },
        };
      },
    };
  }

  forge(bytes: Uint8Array, from: CorosyncProcess): void {
    for (const member of this.#members) this.#emit(member, { type: "message", from, bytes: Uint8Array.from(bytes) });
  }

  #newRing(): void {
    this.#rings += 1;
    this.#emitMembership();
  }

  cut(...nodes: readonly string[]): void {
    this.#partitioned = new Set(nodes.map((node) => this.#id(node)));
    this.#newRing();
  }

  heal(): void {
    this.cut();
  }

  end(name: string): void {
    const node = this.#id(name);
    this.#ended.add(node);
    for (const member of this.#members.filter((peer) => peer.node === node))
      this.#emit(member, { type: "lost", reason: "the corosync daemon of this machine has ended" });
    this.#members = this.#members.filter((peer) => peer.node !== node);
    this.#newRing();
  }

  start(name: string): void {
    this.#ended.delete(this.#id(name));
    this.#newRing();
  }

  setVotes(votes: CorosyncVotes): void {
    this.#votes = votes;
    this.#emitMembership();
  }
}

/** Creates fake daemons for these nodes, with `nodeid` counting from 1. */
export function createFakeCorosync(nodes: readonly string[]): FakeCorosync {
  return new Daemons(nodes);
}
