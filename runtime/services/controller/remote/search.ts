// The search for one silent remote node. All members dial the node, and one at a time, the "present member", owns it or
// tries to attach. The search counts the time of these tries, and remembers which members the daemon has answered.
// ownership.ts draws the conclusions.

import type { NodeId } from "../../../kernel/membership/view.ts";
import { MAX_PING_INTERVAL_MS } from "../../remote/link.ts";

/** The time that a member gets to attach, once the daemon is known to answer. */
export const ATTACH_MS = 1000;
/** The least time that remains for a member that begins to try, and for the others after an owner's late report. */
const MIN_CHANCE_MS = 500;
/** How long an answer counts. A member that reaches the node reports that twice a second. */
const ANSWER_VALID_MS = 2000;
/**
 * The most that one step adds to the count. A longer gap is a stall of the coordinator, which then heard no answers.
 */
const MAX_STEP_MS = 1000;

export class Search {
  /** The node is lost when the count reaches this. */
  readonly allowedMs: number;
  /** The last sign of life, or else the begin of the search. */
  readonly heardMs: number;
  /** The search began with an owner's report of a silence, and the daemon had not announced a restart. */
  isUnannounced = false;
  #countedMs: number;
  /** The time of the last step. Undefined while nobody tries. */
  #steppedMs: number | undefined;
  #member: NodeId | undefined;
  /** How long the present member has tried. */
  #triedMs = 0;
  /** The time of each member's last answer. */
  readonly #answers = new Map<NodeId, number>();

  constructor(countedMs: number, allowedMs: number, nowMs: number) {
    this.#countedMs = countedMs;
    this.allowedMs = allowedMs;
    // A count begins with the first missing ping.
    this.heardMs = nowMs - countedMs - (countedMs > 0 ? MAX_PING_INTERVAL_MS : 0);
  }

  /** Continues from the `record` of another coordinator. */
  static parse(record: string | undefined, nowMs: number): Search | undefined {
    const [, counted, allowed] = /^(\d+) (\d+)$/.exec(record ?? "") ?? [];
    return counted === undefined ? undefined : new Search(Number(counted), Number(allowed), nowMs);
  }

  /**
   * Continues the search in `record`, because an owner repeats its report in each view. If the record has counted about
   * as long as the owner, the other members have had their chance, and get no extra time.
   */
  resume(owner: NodeId, record: string | undefined): void {
    const earlier = Search.parse(record, 0);
    if (earlier !== undefined && earlier.#countedMs + 2 * MIN_CHANCE_MS >= this.#countedMs) this.#member = owner;
  }

  /** The value of `systole-silence`. It advances in coarse steps, because each change is a commit. */
  get record(): string {
    return `${Math.floor(this.#countedMs / MIN_CHANCE_MS) * MIN_CHANCE_MS} ${Math.round(this.allowedMs)}`;
  }

  /** Whether all members should dial: an ordinary handshake would be over by now, or one of them has had an answer. */
  get needsHelp(): boolean {
    return this.#answers.size > 0 || this.#countedMs >= Math.min(ATTACH_MS, this.allowedMs / 4);
  }

  get remainingMs(): number {
    return Math.max(0, Math.ceil(this.allowedMs - this.#countedMs));
  }

  /** Counts the time since the last step. `member` is the one that tries from now on, if any. */
  step(member: NodeId | undefined, nowMs: number): void {
    const elapsedMs = Math.min(nowMs - (this.#steppedMs ?? nowMs), MAX_STEP_MS);
    this.#countedMs = Math.min(this.#countedMs + elapsedMs, this.allowedMs);
    this.#triedMs += elapsedMs;
    this.#steppedMs = member === undefined ? undefined : nowMs;
    if (member === undefined || member === this.#member) return;

    this.#member = member;
    this.#triedMs = 0;
    this.#countedMs = Math.min(this.#countedMs, Math.max(0, this.allowedMs - MIN_CHANCE_MS));
  }

  /**
   * Notes that the daemon has answered a member. Only the first answer restarts the count, because a hung daemon may
   * complete handshakes and do nothing else. `isUntestable`: no member may attach to find out, so every answer restarts
   * it.
   */
  answered(member: NodeId, isUntestable: boolean, nowMs: number): void {
    if (this.#answers.size === 0) this.#triedMs = 0;
    if (this.#answers.size === 0 || isUntestable) this.#countedMs = 0;
    this.#answers.set(member, nowMs);
  }

  reaches(member: NodeId, nowMs: number): boolean {
    return nowMs - (this.#answers.get(member) ?? Number.NEGATIVE_INFINITY) <= ANSWER_VALID_MS;
  }

  /**
   * Whether the present member has tried long enough to be replaced. It gets longer if the daemon has answered it too.
   */
  isTurnOver(nowMs: number): boolean {
    const isMemberUnanswered = this.#member !== undefined && !this.reaches(this.#member, nowMs);
    return this.#triedMs >= (isMemberUnanswered ? Math.min(ATTACH_MS, this.allowedMs / 4) : this.allowedMs / 2);
  }
}
