// The clients of the control socket. A person at the node can always get in: when all places are taken, whoever comes displaces the
// client that is least at work. What clients leave unfinished has a bound together, and may not stand still.

/** Of all clients together, in requests that have not come whole. */
const UNFINISHED_LIMIT_BYTES = 64 * 1024 * 1024;
/** A request that has begun, or an answer that is being read, goes on within this time, or the client is ended. */
const STANDSTILL_MS = 30_000;

/** A client as the others see it. */
export interface CrowdMember {
  /** How much it would lose: nothing for one that never asked, most for one that waits for an answer. */
  readonly importance: number;
  /** Grows whenever it is heard. */
  readonly lastHeard: number;
  readonly unfinishedBytes: number;
  /** Bytes that it has not read yet, as far as they are many. */
  readonly unreadBytes: number;
  /** Ends it with a sentence. */
  displace(why: string): void;
}

/** Who has to go first: the least important; among equals, who has been silent the longest. */
function first(members: Iterable<CrowdMember>): CrowdMember | undefined {
  return [...members].sort((a, b) => a.importance - b.importance || a.lastHeard - b.lastHeard)[0];
}

/** Keeps the clients within their bounds. */
export class Crowd<Member extends CrowdMember> {
  readonly members = new Set<Member>();
  readonly #places: number;
  #heard = 0;
  /** What was unfinished and unread of each when it was last looked at. */
  #before = new Map<Member, string>();
  readonly #timer: NodeJS.Timeout;

  constructor(places: number) {
    this.#places = places;
    // What has come meanwhile is read first: it may have been this node that stood still.
    this.#timer = setInterval(() => setImmediate(() => this.endThoseThatStandStill()), STANDSTILL_MS).unref();
  }

  /** The number of this moment: larger than any before. */
  hear(): number {
    this.#heard += 1;
    return this.#heard;
  }

  enter(member: Member): void {
    if (this.members.size >= this.#places) {
      first(this.members)?.displace(
        `This connection was closed: more than ${this.#places} clients are connected, and this one did the least. Connect again.`,
      );
    }
    this.members.add(member);
  }

  leave(member: Member): void {
    this.members.delete(member);
  }

  /** A part of a request has come. Those who began theirs earlier make room for it. */
  grown(by: Member): void {
    const others = [...this.members].filter((one) => one !== by && one.unfinishedBytes > 0);
    let bytes = others.reduce((sum, { unfinishedBytes }) => sum + unfinishedBytes, by.unfinishedBytes);
    for (const one of others.sort((a, b) => a.lastHeard - b.lastHeard)) {
      if (bytes <= UNFINISHED_LIMIT_BYTES) return;
      bytes -= one.unfinishedBytes;
      one.displace("Too many long requests came at a time, and this one was the slowest. Nothing was done; try again.");
    }
  }

  /** Ends who has neither sent the rest of a request nor read anything of an answer since the last time. */
  endThoseThatStandStill(): void {
    const now = new Map<Member, string>();
    for (const member of this.members) {
      const { unfinishedBytes, unreadBytes } = member;
      if (unfinishedBytes + unreadBytes === 0) continue;
      const state = `${unfinishedBytes} ${unreadBytes} ${member.lastHeard}`;
      if (this.#before.get(member) === state) {
        const text = `The client has sent and read nothing for ${STANDSTILL_MS / 1000} s in the middle of a request, so the connection was closed.`;
        member.displace(text);
      } else now.set(member, state);
    }
    this.#before = now;
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
