// Switches one device for one target, then polls the power state with backoff until it matches.
//
// Each call gets all the remaining time, as in Pacemaker, so that a slow agent can finish. A retry follows only an
// early failure, or a command without effect. A reading counts only after the command has returned, because some
// devices read "off" as soon as it is queued. The settle time is how long a machine may still run after its device
// reads "off" (README.md).

import { assert } from "../../kernel/assert.ts";
import { backoff } from "../../kernel/backoff.ts";
import { earliest } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import type { DeviceOutcome, OffTiming } from "../calls.ts";
import type { Callers, PendingCall } from "./callers.ts";
import { deviceOn, type FenceDevice, offTiming, targetName } from "./devices.ts";

/** Backoff between readings. */
export const POLL_FIRST_MS = 20;
export const POLL_MAX_MS = 1000;
/** A reading gets at least this time, even if the command has used up the timeout. */
export const LAST_READ_MS = 2000;
/** The longest backoff between two attempts. */
export const RETRY_MAX_MS = 5000;
/** With unlimited attempts, a command without effect is repeated after this time. */
export const REPEAT_MS = 10_000;

export interface SwitchOrder {
  readonly device: FenceDevice;
  readonly target: string;
  readonly want: "off" | "on";
  readonly timeoutMs: number;
  /** How often the command may be sent. Infinity means until the timeout, and 0 means that the power is only read. */
  readonly attempts: number;
  /** Initial backoff between attempts. */
  readonly backoffMs: number;
}

export type SwitchResult =
  | { readonly ok: true; readonly timing: OffTiming }
  | { readonly ok: false; readonly reason: string };

export class Switching {
  readonly order: SwitchOrder;
  /** Undefined while in progress. */
  result: SwitchResult | undefined;
  /** The node that made the last call. The same node makes all calls, unless it leaves. */
  caller: NodeId | undefined;
  /** The target's latest incarnation at the last command, and at the last reading. */
  incarnation: Incarnation = 0;
  incarnationAtReading: Incarnation = 0;
  /** The current attempt is the last. */
  isLastAttempt = false;
  /** The device reported a permanent error. */
  isPermanent = false;
  readonly endsMs: number;
  readonly #callers: Callers;
  #attempt = 0;
  /** The verb of the pending call, or of the next one. */
  #verb: "setPower" | "power" = "setPower";
  #call: PendingCall | undefined;
  #wakeMs: number | undefined;
  #pauseMs = POLL_FIRST_MS;
  /** The attempt fails if no reading matches by then. */
  #readUntilMs: number;
  /** The last command returned an error, so the power is read only once. */
  #isRefused = false;
  #lastFailure = "";

  constructor(order: SwitchOrder, callers: Callers, nowMs: number) {
    this.order = order;
    this.#callers = callers;
    this.endsMs = nowMs + order.timeoutMs;
    this.#readUntilMs = this.endsMs;
    this.#start(order.attempts === 0 ? "power" : "setPower", nowMs);
  }

  get by(): string | undefined {
    return this.caller === undefined ? undefined : this.#callers.nameOf(this.caller);
  }

  deadlineMs(): number | undefined {
    return earliest(this.#wakeMs, this.#call?.deadlineMs);
  }

  /** The progress for the operator, such as "try 1 of 2, 60 s left". */
  progress(nowMs: number): string {
    const { attempts } = this.order;
    const left = `${Math.max(0, Math.ceil((this.endsMs - nowMs) / 1000))} s left`;
    if (attempts === 0) return `checking that it is still off, ${left}`;
    return `try ${this.#attempt}${Number.isFinite(attempts) ? ` of ${attempts}` : ""}, ${left}`;
  }

  abort(why: string): void {
    if (this.#call !== undefined) this.#callers.abort(this.#call, why);
    this.#call = undefined;
    this.#wakeMs = undefined;
  }

  /**
   * Lets the current attempt finish, and makes no other. Unlike `abort`, this leaves no command behind that the device
   * may still execute.
   */
  endAfterAttempt(): void {
    this.isLastAttempt = true;
    const isInBackoff = this.#call === undefined && this.#verb === "setPower";
    if (!isInBackoff || this.result !== undefined) return;
    this.#wakeMs = undefined;
    this.#fail(this.#lastFailure);
  }

  /** Handles due timers and a departed caller. */
  wake(nowMs: number): void {
    const call = this.#call;
    if (call !== undefined && this.#callers.isLost(call)) {
      this.#call = undefined;
      this.#attemptFailed(`${this.by}, which called the device, has left the cluster`, nowMs);
    } else if (call !== undefined && call.deadlineMs <= nowMs) {
      this.abort(`${this.order.device.id} did not answer in time`);
      this.#attemptFailed("it did not answer in time", nowMs);
    } else if (this.#wakeMs !== undefined && this.#wakeMs <= nowMs) {
      this.#start(this.#verb, nowMs);
    }
  }

  /** Handles the outcome of the pending call, and ignores any other. */
  outcome(by: NodeId, id: number, outcome: DeviceOutcome, nowMs: number): void {
    if (this.#call?.id !== id || this.#call.node !== by) return;
    this.#call = undefined;
    if (this.#verb === "setPower") this.#onSwitched(outcome, nowMs);
    else this.#onReading(outcome, nowMs);
  }

  #start(verb: "setPower" | "power", nowMs: number): void {
    const { device, target, want } = this.order;
    assert(this.#call === undefined, `two calls to ${device.id} for ${target} at once`);
    this.#wakeMs = undefined;

    const node = this.#callers.isMember(this.caller) ? this.caller : this.#callers.callerFor(device, target, want);
    if (node === undefined) {
      this.#fail(`no online node may use ${device.id} against ${target}`);
      return;
    }

    this.#verb = verb;
    this.caller = node;
    if (verb === "setPower") {
      this.#attempt += 1;
      this.#pauseMs = POLL_FIRST_MS;
      this.incarnation = this.#callers.lastIncarnationOf(target);
    } else {
      this.incarnationAtReading = this.#callers.lastIncarnationOf(target);
    }

    const asCalled = deviceOn(device, this.#callers.nameOf(node));
    const call = {
      device: { id: device.id, type: device.type, parameters: asCalled.parameters },
      verb,
      ...(verb === "setPower" ? { want } : {}),
      target: targetName(asCalled, target),
      timeoutMs: Math.max(this.endsMs - nowMs, verb === "setPower" ? 1 : LAST_READ_MS),
    };
    this.#call = this.#callers.call(node, call, nowMs);
  }

  #onSwitched(outcome: DeviceOutcome, nowMs: number): void {
    const { device, attempts } = this.order;
    this.isPermanent = outcome.outcome === "error" && outcome.isPermanent === true;

    // A fence agent reads the power itself, so its error ends the attempt. After a plugin's error the power is read,
    // because the plugin may have switched and lost only the reply.
    if (outcome.outcome === "timeout" || (outcome.outcome === "error" && isFenceAgent(device.type))) {
      this.#attemptFailed(outcome.reason, nowMs);
      return;
    }

    this.#isRefused = outcome.outcome === "error";
    if (outcome.outcome === "error") this.#lastFailure = outcome.reason;

    // The remaining attempts share the remaining time equally.
    const shareMs = Number.isFinite(attempts) ? (this.endsMs - nowMs) / (attempts - this.#attempt + 1) : REPEAT_MS;
    this.#readUntilMs = Math.min(nowMs + shareMs, this.endsMs);
    this.#start("power", nowMs);
  }

  #onReading(outcome: DeviceOutcome, nowMs: number): void {
    const { device, want, attempts } = this.order;
    if (outcome.outcome === "power" && outcome.power === want) {
      this.result = { ok: true, timing: offTiming(device, outcome.timing) };
      return;
    }
    if (outcome.outcome === "power" && outcome.power !== "unknown" && attempts === 0) {
      this.#fail("the power came back before the settle time was over");
      return;
    }

    // Keep the most telling reason: "unknown", or a reading after a refused command, does not replace an earlier one.
    if (outcome.outcome === "power") {
      if (this.#lastFailure === "" || (outcome.power !== "unknown" && !this.#isRefused))
        this.#lastFailure = `the power is still read as ${outcome.power}`;
    } else if ("reason" in outcome) {
      this.#lastFailure = outcome.reason;
    }

    if (this.#isRefused || nowMs + this.#pauseMs >= this.#readUntilMs) {
      this.#attemptFailed(this.#lastFailure, nowMs);
      return;
    }
    this.#wakeMs = nowMs + this.#pauseMs;
    this.#pauseMs = backoff(1, this.#pauseMs, POLL_MAX_MS);
  }

  #attemptFailed(reason: string, nowMs: number): void {
    const { attempts, backoffMs } = this.order;
    const retryMs = nowMs + backoff(this.#attempt - 1, backoffMs, RETRY_MAX_MS);
    this.#lastFailure = reason;
    if (this.isPermanent || this.isLastAttempt || this.#attempt >= attempts || retryMs >= this.endsMs) {
      this.#fail(reason);
      return;
    }
    this.#verb = "setPower";
    this.#wakeMs = retryMs;
  }

  #fail(reason: string): void {
    this.result = { ok: false, reason: `${this.order.device.id}: ${reason === "" ? "it did not work" : reason}` };
  }
}
