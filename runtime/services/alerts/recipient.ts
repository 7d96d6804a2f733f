// The ordered delivery queue of one alert recipient, with retries and exponential backoff.
//
// An alert is dropped after `MAX_ATTEMPTS`, so that it cannot block the queue. On overflow the oldest are dropped,
// because the current state matters most. The recipient is sent the number dropped before anything else. A Pacemaker
// alert agent is called once per alert, and gets no count. Notices (problems/notices.ts) are never dropped.

import type { Alert, DroppedAlert, Notice } from "../../../sdk/mod.ts";
import { backoff } from "../../kernel/backoff.ts";
import { earliest } from "../../kernel/machine.ts";
import { given } from "../../kernel/objects.ts";
import type { AlertCall, AlertOutcome, AlertWork, SinkAbilities } from "../calls.ts";
import type { UntimedEvent } from "../node-events.ts";
import type { Notices, Subscription } from "./problems/notices.ts";
import { SINK_PREFIX, type Sink } from "./sinks.ts";

export const MAX_WAITING_ALERTS = 256;
export const MAX_ATTEMPTS = 10;
export const INITIAL_BACKOFF_MS = 1_000;
export const MAX_BACKOFF_MS = 60_000;
/** Caps a recipient's Retry-After. */
export const MAX_RETRY_AFTER_MS = 3_600_000;

export interface RecipientDeps {
  readonly sender: string;
  readonly nextCallId: () => number;
  call(call: AlertCall): void;
  emit(event: UntimedEvent): void;
  readonly notices: Pick<Notices, "dueMs" | "next" | "delivered">;
}

/** What a call does: test the recipient, report the number of dropped alerts, or deliver an alert or a notice. */
type Item = "check" | "count" | "alert" | "notice";

export class Recipient {
  #sink: Sink;
  readonly #deps: RecipientDeps;
  readonly #queue: Alert[] = [];
  /** A check that delivery is possible from this node; due when the recipient is new or changed. */
  #checkDue = true;
  #countDue = false;
  #dropped: { count: number; last: Alert } | undefined;
  #call: { readonly id: number; readonly item: Item; readonly notice?: Notice | undefined } | undefined;
  /** From the last successful check of a plugin. */
  #abilities: SinkAbilities | undefined;
  /** When a failed check of a plugin is repeated. A sink that takes only notices gets nothing until one succeeds. */
  #recheckAtMs: number | undefined;
  #wasNotice = false;
  #hasNoticeFailed = false;
  #attempts = 0;
  #failuresInARow = 0;
  #pausedUntilMs: number | undefined;
  /** The endpoint is gone; alerts are dropped without an attempt. */
  #isGone = false;
  #lastReason = "";
  /** Why delivery fails, if it does. A successful check ends `unusable`, but only a delivery ends `unreached`. */
  #failing: "unusable" | "unreached" | undefined;
  /** Rate-limits the event about dropped alerts to the 1st, 10th, 100th and so on. */
  #droppedInARow = 0;

  constructor(sink: Sink, deps: RecipientDeps) {
    this.#sink = sink;
    this.#deps = deps;
  }

  /** A changed configuration resets the backoff and is checked at once. */
  configure(sink: Sink): void {
    if (JSON.stringify(asData(sink)) === JSON.stringify(asData(this.#sink))) return;
    if (sink.path !== this.#sink.path) this.#abilities = undefined;
    this.#sink = sink;
    this.#isGone = false;
    this.#checkDue = true;
    this.#countDue = this.#dropped !== undefined;
    this.#pausedUntilMs = undefined;
    this.#attempts = 0;
    this.#failuresInARow = 0;
  }

  get path(): string {
    return this.#sink.path;
  }

  /** The recipient is told of problems instead of events. */
  get takesProblems(): boolean {
    return this.#sink.problems || this.#abilities?.events === false;
  }

  get takesNotices(): boolean {
    return this.takesProblems || this.#sink.heartbeatMs > 0;
  }

  get callId(): number | undefined {
    return this.#call?.id;
  }

  get busy(): boolean {
    return this.#queue.length > 0;
  }

  deadlineMs(): number | undefined {
    if (this.#call !== undefined) return undefined;
    const noticeMs = this.#wantsNotices ? this.#deps.notices.dueMs(this.#subscription) : Infinity;
    return this.#pausedUntilMs ?? earliest(this.#recheckAtMs, noticeMs === Infinity ? undefined : noticeMs);
  }

  get problem(): string | undefined {
    if (this.#failing === undefined) return undefined;
    const waiting = this.#queue.length === 0 ? "" : ` Queued: ${this.#queue.length}.`;
    return `Alerts to ${this.#name} are not delivered from ${this.#deps.sender}: ${sentence(this.#lastReason)}${waiting}`;
  }

  add(alert: Alert): void {
    if (this.#isGone) {
      this.#drop(alert, this.#lastReason);
      return;
    }
    this.#queue.push(alert);
    if (this.#queue.length <= MAX_WAITING_ALERTS) return;
    // Keep the alert that is being delivered.
    const [oldest] = this.#queue.splice(this.#call?.item === "alert" ? 1 : 0, 1);
    if (oldest !== undefined) this.#drop(oldest, `its queue of ${MAX_WAITING_ALERTS} alerts was full`);
  }

  /** Starts the next delivery, if one is due. */
  proceed(nowMs: number): void {
    if (this.#call !== undefined) return;
    if (this.#pausedUntilMs !== undefined && this.#pausedUntilMs > nowMs) return;
    this.#pausedUntilMs = undefined;
    const [first] = this.#queue;
    if (this.#checkDue || nowMs >= (this.#recheckAtMs ?? Infinity)) {
      this.#recheckAtMs = undefined;
      this.#begin("check", { verb: "check" });
      return;
    }

    // Alerts and notices take turns, so that neither can block the other.
    const isTurnOfNotice = this.#wantsNotices && (first === undefined || !this.#wasNotice);
    const notice = isTurnOfNotice ? this.#deps.notices.next(this.#subscription, nowMs) : undefined;
    this.#wasNotice = notice !== undefined;
    // Another coordinator has taken the notice over, so no delivery from here would ever end the failure.
    if (this.#hasNoticeFailed && notice === undefined && first === undefined) this.#failing = undefined;
    const count = this.#countDue && this.#dropped !== undefined ? this.#countOf(this.#dropped) : undefined;
    if (notice !== undefined) this.#begin("notice", { verb: "notify", notice });
    else if (count !== undefined) this.#begin("count", { verb: "deliver", alert: count });
    else if (first !== undefined) this.#begin("alert", { verb: "deliver", alert: first });
  }

  /**
   * Handles the outcome of a call. A failed item is tried again after a pause, up to `MAX_ATTEMPTS` times. It is given
   * up at once if the recipient has refused it, or is a Pacemaker alert agent. If the endpoint is gone, the whole queue
   * is dropped.
   */
  outcome(outcome: AlertOutcome, nowMs: number): void {
    const { item, notice } = this.#call ?? {};
    this.#call = undefined;
    if (item === undefined) return;
    this.#hasNoticeFailed = item === "notice" && outcome.outcome !== "done" && outcome.outcome !== "gone";
    if (outcome.outcome === "done") {
      if (item === "check") this.#learn(outcome.abilities);
      if (notice !== undefined) this.#deps.notices.delivered(notice, this.#sink, nowMs);
      this.#done(item);
      return;
    }
    this.#lastReason = outcome.reason;
    this.#attempts += 1;
    const isRefused = outcome.outcome === "refused" || outcome.outcome === "gone";
    const isPermanent = isRefused || this.#isProgram || this.#attempts >= MAX_ATTEMPTS;
    if (this.#failing === undefined) this.#reportFailure(item, isRefused);
    this.#failing = isRefused ? "unusable" : "unreached";
    if (isPermanent) this.#abandon(item);
    if (isPermanent && item === "check" && !this.#isProgram) this.#recheckAtMs = nowMs + MAX_BACKOFF_MS;
    if (outcome.outcome === "gone") this.#suspend();
    if ((isRefused || this.#isProgram) && item !== "notice") return;
    this.#failuresInARow += 1;
    const pauseMs = backoff(this.#failuresInARow - 1, INITIAL_BACKOFF_MS, MAX_BACKOFF_MS);
    const retryAfterMs = outcome.outcome === "error" ? Math.min(outcome.retryAfterMs ?? 0, MAX_RETRY_AFTER_MS) : 0;
    this.#pausedUntilMs = nowMs + Math.max(retryAfterMs, pauseMs);
  }

  #learn(abilities: SinkAbilities | undefined): void {
    this.#abilities = abilities;
    if (abilities?.events !== false) return;

    this.#queue.length = 0;
    this.#dropped = undefined;
  }

  /** Suspends delivery until the configuration changes; the number dropped is sent then. */
  #suspend(): void {
    this.#isGone = true;
    this.#countDue = false;
    for (const alert of this.#queue.splice(0)) this.#drop(alert, this.#lastReason);
  }

  #begin(item: Item, what: AlertWork): void {
    const sink = this.#sink;
    const deps = this.#deps;
    const id = deps.nextCallId();
    this.#call = { id, item, notice: what.notice };
    const { id: sinkId, path, parameters, recipient } = sink;
    const to = { id: sinkId, path, parameters, ...given({ recipient }) };
    deps.call({ id, sink: to, timeoutMs: sink.timeoutMs, ...what });
  }

  #done(item: Item): void {
    this.#attempts = 0;
    this.#failuresInARow = 0;
    this.#pausedUntilMs = undefined;
    if (item === "check") {
      this.#checkDue = false;
      if (this.#failing === "unusable") this.#reportRecovery("can be delivered");
      return;
    }
    if (item === "alert") this.#queue.shift();
    else if (item === "count") {
      this.#countDue = false;
      this.#dropped = undefined;
    }
    if (this.#failing !== undefined) this.#reportRecovery("are delivered");
  }

  #reportRecovery(what: string): void {
    this.#failing = undefined;
    this.#droppedInARow = 0;
    const text = `Alerts to ${this.#name} ${what} from ${this.#deps.sender} again.`;
    this.#deps.emit({ kind: "alert", code: "alert-works", text, severity: "info", resource: this.#sink.id });
  }

  #abandon(item: Item): void {
    this.#attempts = 0;
    if (item === "check") this.#checkDue = false;
    else if (item === "count") this.#countDue = false;
    else if (item === "alert") {
      const alert = this.#queue.shift();
      if (alert !== undefined) this.#drop(alert, this.#lastReason);
    }
  }

  #drop(alert: Alert, reason: string): void {
    this.#lastReason = reason;
    this.#dropped = { count: (this.#dropped?.count ?? 0) + 1, last: alert };
    this.#countDue = !this.#isProgram && !this.#isGone;
    this.#droppedInARow += 1;
    if (!Number.isInteger(Math.log10(this.#droppedInARow))) return;
    const count = this.#droppedInARow === 1 ? "An alert was" : `${this.#droppedInARow} alerts were`;
    const note = this.#isProgram ? "" : " It receives the count of dropped alerts when it recovers.";
    const text = `${count} dropped, because delivery to ${this.#name} failed from ${this.#deps.sender}: ${sentence(reason)}${note} The last one: ${alert.text}.`;
    this.#deps.emit({ kind: "alert", code: "alert-dropped", text, severity: "warning", resource: this.#sink.id });
  }

  #reportFailure(item: Item, refused: boolean): void {
    const isPermanent = refused || this.#isProgram;
    const forAlerts = isPermanent
      ? `Fix the alert ${this.#sink.id}, or this node; alerts are dropped until then.`
      : `Each is tried up to ${MAX_ATTEMPTS} times, and up to ${MAX_WAITING_ALERTS} are queued. Check the recipient.`;
    const next = item === "notice" ? "It is repeated until it arrives. Check the recipient." : forAlerts;
    const what =
      item === "check" ? `Alerts to ${this.#name} cannot be delivered` : `An alert to ${this.#name} was not delivered`;
    const text = `${what} from ${this.#deps.sender}: ${sentence(this.#lastReason)} ${next}`;
    const severity = refused ? "error" : "warning";
    this.#deps.emit({ kind: "alert", code: "alert-failed", text, severity, resource: this.#sink.id });
  }

  /**
   * The notice of dropped alerts. It takes the sequence number of the last of them, so that numbers keep increasing.
   */
  #countOf({ count, last }: { readonly count: number; readonly last: Alert }): DroppedAlert {
    const reason = this.#lastReason;
    const text = `${count === 1 ? "An alert before this one was" : `${count} alerts before this one were`} dropped: ${reason}`;
    const { sequence, epochMs, timestamp, cluster, sender, recipient } = last;
    const deliveryId = `${last.deliveryId}-dropped`;
    const common = { deliveryId, sequence, epochMs, timestamp, sender, text };
    const more = given({ cluster, recipient });
    return { kind: "dropped", ...common, ...more, count, reason };
  }

  get #wantsNotices(): boolean {
    return this.takesNotices && !this.#isGone;
  }

  get #subscription(): Subscription {
    return { sink: this.#sink, takesProblems: this.takesProblems, takesReminders: this.#abilities?.reminders === true };
  }

  get #isProgram(): boolean {
    return !this.#sink.path.startsWith(SINK_PREFIX);
  }

  get #name(): string {
    return `${this.#sink.id} (${this.#sink.path})`;
  }
}

function asData({ kinds, attributes, ...rest }: Sink): unknown {
  return { ...rest, kinds: [...kinds], attributes: attributes === undefined ? [] : [...attributes] };
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}
