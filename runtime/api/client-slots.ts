// Connection limits of the control socket. An operator can always connect: when all slots are taken, a new client evicts the least active one.
// Incomplete requests share a memory limit, and stalled clients are disconnected.

/** Total size of the incomplete requests of all clients. */
const UNFINISHED_LIMIT_BYTES = 64 * 1024 * 1024;
/** A client that makes no progress on a request or a response for this long is disconnected. */
const STALL_MS = 30_000;

export interface SlotHolder {
  /** Cost of an eviction: lowest for a client that never sent a request, highest for one that awaits a response. */
  readonly importance: number;
  /** The `tick()` at which it last sent data. */
  readonly lastActive: number;
  readonly unfinishedBytes: number;
  /** Unread response bytes; 0 while they are few. */
  readonly unreadBytes: number;
  /** Disconnects the client with this reason. */
  evict(why: string): void;
}

/** The least important client; among equals, the one that has been idle the longest. */
function evictionCandidate(members: Iterable<SlotHolder>): SlotHolder | undefined {
  return [...members].sort((a, b) => a.importance - b.importance || a.lastActive - b.lastActive)[0];
}

export class ClientSlots<Member extends SlotHolder> {
  readonly members = new Set<Member>();
  readonly #capacity: number;
  #clock = 0;
  /** Each client's progress at the last stall check. */
  #before = new Map<Member, string>();
  readonly #timer: NodeJS.Timeout;

  constructor(capacity: number) {
    this.#capacity = capacity;
    // Read pending input first: this node may have been the one that stalled.
    this.#timer = setInterval(() => setImmediate(() => this.evictStalled()), STALL_MS).unref();
  }

  /** Advances the logical clock that orders client activity. */
  tick(): number {
    this.#clock += 1;
    return this.#clock;
  }

  add(member: Member): void {
    if (this.members.size >= this.#capacity) {
      evictionCandidate(this.members)?.evict(
        `This connection was closed: more than ${this.#capacity} clients are connected, and this one was the least active. Connect again.`,
      );
    }
    this.members.add(member);
  }

  remove(member: Member): void {
    this.members.delete(member);
  }

  /** Call when a part of a request arrives. Evicts the longest idle senders until the memory limit holds. */
  enforceMemoryLimit(by: Member): void {
    const others = [...this.members].filter((one) => one !== by && one.unfinishedBytes > 0);
    let bytes = others.reduce((sum, { unfinishedBytes }) => sum + unfinishedBytes, by.unfinishedBytes);
    for (const one of others.sort((a, b) => a.lastActive - b.lastActive)) {
      if (bytes <= UNFINISHED_LIMIT_BYTES) return;
      bytes -= one.unfinishedBytes;
      one.evict("Too many long requests came at a time, and this one was the slowest. Nothing was done; try again.");
    }
  }

  /** Disconnects clients whose request or response has made no progress since the last call. */
  evictStalled(): void {
    const now = new Map<Member, string>();
    for (const member of this.members) {
      const { unfinishedBytes, unreadBytes } = member;
      if (unfinishedBytes + unreadBytes === 0) continue;
      const state = `${unfinishedBytes} ${unreadBytes} ${member.lastActive}`;
      if (this.#before.get(member) === state) {
        const text = `The client has sent and read nothing for ${STALL_MS / 1000} s in the middle of a request, so the connection was closed.`;
        member.evict(text);
      } else now.set(member, state);
    }
    this.#before = now;
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
