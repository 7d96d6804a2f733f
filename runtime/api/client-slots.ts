// The connections of one pool of clients on the control socket, such as the agents or the operators (access.ts). Each
// pool has its own slots and memory, so its clients can take nothing from another.
//
// A client that finds no slot waits for one, and never displaces another. Only a client that stalls in the middle of a
// request or response loses its slot.

/** A client that makes no progress on a request or a response for this long is disconnected. */
const STALL_MS = 30_000;
/**
 * A client waits this long for a slot, which is far longer than a burst of calls lasts. If none is free by then, the
 * slots are held by long-lived clients.
 */
export const MAX_WAIT_MS = 60_000;
/** Above this total of incomplete requests, only the longest one is read on. */
export const UNFINISHED_LIMIT_BYTES = 64 * 1024 * 1024;
/** This much is read from every client, so that a short request never waits for long ones. */
export const SHORT_REQUEST_BYTES = 64 * 1024;

export interface SlotLimits {
  /** Clients that are served at a time. As many again may wait. */
  readonly clients: number;
  /** The part of them that one owner may have. */
  readonly perOwner: number;
}

export interface SlotHolder {
  /** A user or a process. */
  readonly owner: number;
  readonly receivedBytes: number;
  /** The received bytes of a request that is still incomplete. */
  readonly unfinishedBytes: number;
  /** Unread response bytes; 0 while they are few. */
  readonly unreadBytes: number;
  /** The client has a slot now. */
  admit(): void;
  /** Suspends or resumes the reading of its long request. */
  setHeld(isHeld: boolean): void;
  /** Disconnects the client with this reason. */
  evict(why: string): void;
}

export class ClientSlots<Member extends SlotHolder> {
  readonly #limits: SlotLimits;
  readonly #served = new Set<Member>();
  /** In order of arrival, each with its timeout. */
  readonly #waiting = new Map<Member, NodeJS.Timeout>();
  readonly #servedByOwner = new Map<number, number>();
  /** The clients with a long incomplete request. The value is true while its reading is suspended. */
  readonly #longSenders = new Map<Member, boolean>();
  /** Each client's progress at the last stall check. */
  #before = new Map<Member, string>();
  readonly #timer: NodeJS.Timeout;

  constructor(limits: SlotLimits) {
    this.#limits = limits;
    // Read pending input first: this node may have been the one that stalled.
    this.#timer = setInterval(() => setImmediate(() => this.evictStalled()), STALL_MS).unref();
  }

  /** All clients. The waiting ones come first, so that none is admitted while all are being closed. */
  get members(): Member[] {
    return [...this.#waiting.keys(), ...this.#served];
  }

  /** Whether a further client of this owner could be served or queued. */
  hasRoomFor(owner: number): boolean {
    if (this.#hasSlotFor(owner)) return true;
    const waiting = [...this.#waiting.keys()];
    const ofOwner = waiting.filter((member) => member.owner === owner);
    return waiting.length < this.#limits.clients && ofOwner.length < this.#limits.perOwner;
  }

  add(member: Member): void {
    if (this.#hasSlotFor(member.owner)) {
      this.#serve(member);
      return;
    }
    const text = `This client has waited ${MAX_WAIT_MS / 1000} s for one of the node's connections. Nothing was done. Close the clients that you do not need, and try again.`;
    this.#waiting.set(member, setTimeout(() => member.evict(text), MAX_WAIT_MS).unref());
  }

  /** Call when the connection has closed: until then it takes a file descriptor. */
  remove(member: Member): void {
    clearTimeout(this.#waiting.get(member));
    this.#waiting.delete(member);
    if (!this.#served.delete(member)) return;

    this.#count(member.owner, -1);
    if (this.#longSenders.delete(member)) this.#holdLongRequests();

    const [next, timer] = [...this.#waiting].find(([{ owner }]) => this.#hasSlotFor(owner)) ?? [];
    if (next === undefined) return;
    clearTimeout(timer);
    this.#waiting.delete(next);
    this.#serve(next);
  }

  #hasSlotFor(owner: number): boolean {
    return this.#served.size < this.#limits.clients && (this.#servedByOwner.get(owner) ?? 0) < this.#limits.perOwner;
  }

  #serve(member: Member): void {
    this.#served.add(member);
    this.#count(member.owner, 1);
    member.admit();
  }

  #count(owner: number, change: 1 | -1): void {
    const count = (this.#servedByOwner.get(owner) ?? 0) + change;
    if (count === 0) this.#servedByOwner.delete(owner);
    else this.#servedByOwner.set(owner, count);
  }

  /** Call when data of a served client has arrived. */
  received(member: Member): void {
    if (member.unfinishedBytes > SHORT_REQUEST_BYTES) this.#longSenders.set(member, false);
    else if (!this.#longSenders.delete(member)) return;
    this.#holdLongRequests();
  }

  /**
   * Above the memory limit, suspends all long requests but the longest, which can then complete and free its memory.
   */
  #holdLongRequests(): void {
    const senders = [...this.#longSenders.keys()].sort((a, b) => b.unfinishedBytes - a.unfinishedBytes);
    const isFull = senders.reduce((sum, { unfinishedBytes }) => sum + unfinishedBytes, 0) > UNFINISHED_LIMIT_BYTES;
    for (const [at, sender] of senders.entries()) {
      const isHeld = isFull && at > 0;
      this.#longSenders.set(sender, isHeld);
      sender.setHeld(isHeld);
    }
  }

  /** The client with the most unread responses, if all clients together have more than `limitBytes`. */
  slowestAbove(limitBytes: number): Member | undefined {
    const members = [...this.#served].sort((a, b) => b.unreadBytes - a.unreadBytes);
    return members.reduce((sum, { unreadBytes }) => sum + unreadBytes, 0) > limitBytes ? members[0] : undefined;
  }

  /** Disconnects clients whose request or response has made no progress since the last call. */
  evictStalled(): void {
    const now = new Map<Member, string>();
    for (const member of [...this.#served]) {
      const { unfinishedBytes, unreadBytes, receivedBytes } = member;
      if (unfinishedBytes + unreadBytes === 0 || this.#longSenders.get(member) === true) continue;
      const state = `${unreadBytes} ${receivedBytes}`;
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
