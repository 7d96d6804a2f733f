// The executor that a member runs for a remote node. It is an ordinary executor, but its clock stops while the link is
// broken, so that a broken link makes no operation time out.
//
// While a call is open, the member sends echoes (`ECHO`), and each answer gives the clock a little more time to run:
// the credit. The daemon's pings would not do. TCP backs off separately in each direction, so pings may reach the
// member long before its call reaches the daemon.

import { earliest, type Machine } from "../../kernel/machine.ts";
import type { AgentCall } from "../calls.ts";
import { Executor, type ExecutorConfig, type ExecutorEffect, type ExecutorInput } from "../executor/executor.ts";
import type { Operation } from "../operation.ts";
import { type Attached, ECHO, type OwnerMessage } from "./contract.ts";

/** How far the clock runs after an echo, as a share of a call's timeout. A break costs the call no more than this. */
const CREDIT = { share: 0.02, minMs: 50, maxMs: 1000 } as const;

export interface RemoteExecutorDeps {
  /** Drops the message if there is no link. */
  send(message: OwnerMessage): void;
  /** The longest silence that the node may survive. */
  longestBreakMs(): number;
}

/** Pass `attached` only after the open calls have been sent over the new link. */
export type RemoteExecutorInput = ExecutorInput | Attached;

export class RemoteExecutor implements Machine<RemoteExecutorInput, ExecutorEffect> {
  readonly #executor: Executor;
  readonly #deps: RemoteExecutorDeps;
  /** The open calls by id. */
  readonly #calls = new Map<number, AgentCall>();
  /** The executor's time. All other times here are the member's. */
  #clockMs = 0;
  /** For how long the clock has stopped in total. */
  #lagMs = 0;
  #nowMs = 0;
  #epochOffsetMs = 0;
  #stopsAtMs = Number.POSITIVE_INFINITY;
  #echoAtMs: number | undefined;
  /** Set while an echo is unanswered: the time at which the clock runs again anyway, so that every call ends. */
  #givesUpAtMs: number | undefined;

  constructor(config: ExecutorConfig, deps: RemoteExecutorDeps) {
    this.#executor = new Executor(config);
    this.#deps = deps;
  }

  get inFlight(): Executor["inFlight"] {
    return this.#executor.inFlight.map((running) => ({ ...running, sinceMs: running.sinceMs + this.#lagMs }));
  }

  get uncommitted(): readonly Operation[] {
    return this.#executor.uncommitted;
  }

  operationOf(callId: number): Operation | undefined {
    return this.#executor.operationOf(callId);
  }

  deadlineMs(): number | undefined {
    const clockMs = this.#executor.deadlineMs();
    const dueMs = clockMs === undefined ? undefined : clockMs + this.#lagMs;
    if (this.#givesUpAtMs === undefined) return earliest(dueMs, this.#echoAtMs);

    return dueMs === undefined || dueMs <= this.#stopsAtMs ? dueMs : Math.max(dueMs, this.#givesUpAtMs);
  }

  step(input: RemoteExecutorInput, nowMs: number): ExecutorEffect[] {
    const lagBeforeMs = this.#lagMs;
    this.#advance(nowMs);
    if (input.type === "wall-clock") this.#epochOffsetMs = input.epochMs - nowMs;

    const inputs = this.#translate(input);
    if (this.#lagMs > lagBeforeMs) inputs.unshift({ type: "wall-clock", epochMs: nowMs + this.#epochOffsetMs });
    const effects = inputs.flatMap((translated) => this.#executor.step(translated, this.#clockMs));
    for (const effect of effects) this.#track(effect);

    if (this.#givesUpAtMs === undefined && (this.#echoAtMs ?? Number.POSITIVE_INFINITY) <= nowMs) this.#sendEcho();
    return effects;
  }

  #advance(nowMs: number): void {
    const stoppedMs = Math.min(nowMs, this.#givesUpAtMs ?? nowMs) - Math.max(this.#nowMs, this.#stopsAtMs);
    this.#lagMs += Math.max(0, stoppedMs);
    this.#nowMs = nowMs;

    // Rounding must neither turn the clock back, nor leave it just short of a deadline.
    const dueMs = this.#executor.deadlineMs() ?? 0;
    this.#clockMs = Math.max(this.#clockMs, nowMs - this.#lagMs, dueMs + this.#lagMs <= nowMs ? dueMs : 0);
  }

  #translate(input: RemoteExecutorInput): ExecutorInput[] {
    if (input.type === "attached") {
      this.#renew();
      // Monitor every service now: an agent's watch may have fired during the break, and a restarted daemon sets up its
      // watches only in a call.
      return input.recorded.map(({ id }) => ({ type: "recheck", resource: id, afterMs: 0, isEvent: true }));
    }
    if (input.type !== "plugin-outcome" || input.kind !== "resource-agent") return [input];

    this.#calls.delete(input.id);
    if (input.id === ECHO.id || this.#calls.size === 0) this.#renew();
    return [input];
  }

  #track(effect: ExecutorEffect): void {
    if (effect.type === "plugin-abort") this.#calls.delete(effect.id);
    if (effect.type !== "plugin-call" || effect.kind !== "resource-agent") return;

    this.#calls.set(effect.call.id, effect.call);
    this.#limitCredit(effect.call);
  }

  #renew(): void {
    this.#stopsAtMs = Number.POSITIVE_INFINITY;
    this.#echoAtMs = undefined;
    this.#givesUpAtMs = undefined;
    for (const call of this.#calls.values()) this.#limitCredit(call);
  }

  /**
   * Limits the credit to what this call allows. The echo is sent after half of it, so a working link never stops the
   * clock.
   */
  #limitCredit({ timeoutMs }: AgentCall): void {
    const creditMs = Math.min(Math.max(timeoutMs * CREDIT.share, CREDIT.minMs), CREDIT.maxMs);
    this.#stopsAtMs = Math.min(this.#stopsAtMs, this.#nowMs + creditMs);
    this.#echoAtMs = earliest(this.#echoAtMs, this.#nowMs + creditMs / 2);
  }

  /**
   * Sends an echo. The wait for its answer covers the longest call, which a restarting daemon finishes first, and twice
   * the longest break, for the backoff of TCP.
   */
  #sendEcho(): void {
    const longestCallMs = Math.max(0, ...[...this.#calls.values()].map(({ timeoutMs }) => timeoutMs));
    this.#givesUpAtMs = this.#nowMs + longestCallMs + 2 * this.#deps.longestBreakMs();
    this.#deps.send(ECHO);
  }
}
