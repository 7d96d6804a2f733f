// The search for one silent remote node: how long members have tried in vain, and which of them have reached it.

import type { NodeId } from "../../../kernel/membership/view.ts";
import { MAX_PING_INTERVAL_MS } from "../../remote/link.ts";

/** The time of a member to attach, once the daemon is known to answer. */
export const ATTACH_MS = 1000;
/** What is left at least to a member that has just begun, and to the others after a late report. */
const MIN_CHANCE_MS = 500;
/** A member that reaches the node says so twice a second. */
const ANSWER_VALID_MS = 2000;
/** A longer time between two steps is a stall of the coordinator, in which it could receive no answer. */
const MAX_STEP_MS = 1000;

export class Search {
  readonly allowedMs: number;
  /** The last sign of life, or else the begin of the search. */
  readonly heardMs: number;
  /** It began with an owner's report, and not with an announced restart. */
  isUnannounced = false;
  #countedMs: number;
  /** Undefined while nobody tries. */
  #steppedMs: number | undefined;
  #member: NodeId | undefined;
  /** Of the present member. */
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
   * An owner repeats its report in each view. If the `record` has counted about as long, the other members have had
   * their chance.
   */
  resume(owner: NodeId, record: string | undefined): void {
    const earlier = Search.parse(record, 0);
    if (earlier !== undefined && earlier.#countedMs + 2 * MIN_CHANCE_MS >= this.#countedMs) this.#member = owner;
  }

  /** In coarse steps, because each change is a commit. */
  get record(): string {
    return `${Math.floor(this.#countedMs / MIN_CHANCE_MS) * MIN_CHANCE_MS} ${Math.round(this.allowedMs)}`;
  }

  /** An ordinary handshake is over by now. */
  get needsHelp(): boolean {
    return this.#answers.size > 0 || this.#countedMs >= Math.min(ATTACH_MS, this.allowedMs / 4);
  }

  get remainingMs(): number {
    return Math.max(0, Math.ceil(this.allowedMs - this.#countedMs));
  }

  /** `member` is the one that tries from now on, if any. */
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
   * A daemon may complete handshakes and do nothing else, so only the first answer restarts the count, unless no member
   * is allowed to put it to the test.
   */
  answered(member: NodeId, isUntestable: boolean, nowMs: number): void {
    if (this.#answers.size === 0) this.#triedMs = 0;
    if (this.#answers.size === 0 || isUntestable) this.#countedMs = 0;
    this.#answers.set(member, nowMs);
  }

  reaches(member: NodeId, nowMs: number): boolean {
    return nowMs - (this.#answers.get(member) ?? Number.NEGATIVE_INFINITY) <= ANSWER_VALID_MS;
  }

  /** The present member has had its chance against one that reaches the node. That is longer if it does so too. */
  isTurnOver(nowMs: number): boolean {
    const isOutdone = this.#member !== undefined && !this.reaches(this.#member, nowMs);
    return this.#triedMs >= (isOutdone ? Math.min(ATTACH_MS, this.allowedMs / 4) : this.allowedMs / 2);
  }
}
