// An executor on virtual time, and operations for it.

import assert from "node:assert/strict";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { Executor, type ExecutorEffect, type ExecutorInput } from "../../../../runtime/services/executor/executor.ts";
import type { Operation, OperationResult } from "../../../../runtime/services/operation.ts";
import type { Placement } from "../../../../sdk/mod.ts";

let count = 0;

/** An operation of the plugin resource `web`, or of `id`. `expected` is the exit code that the plan expects. */
export function operation(
  action: string,
  more: Partial<Operation> & { expected?: number; id?: string } = {},
): Operation {
  count += 1;
  const { expected = 0, id = "web", ...rest } = more;
  const intervalMs = rest.intervalMs ?? 0;
  return {
    transitionKey: `${count}:1:${expected}:0a0a0a0a-0000-0000-0000-000000000000`,
    operationKey: `${id}_${action}_${intervalMs}`,
    resource: { id, class: "ocf", provider: "systole", type: "process" },
    action,
    intervalMs,
    timeoutMs: 20_000,
    startDelayMs: 0,
    parameters: {},
    meta: {},
    ...rest,
  };
}

/** The executor under a clock that the test moves. */
export class Harness {
  nowMs = 1000;
  readonly calls: AgentCall[] = [];
  readonly results: OperationResult[] = [];
  readonly aborted: number[] = [];
  readonly checks: number[] = [];
  readonly executor: Executor;
  /** The placement that each call gets, if any. */
  placement: Placement | undefined;

  constructor() {
    let id = 0;
    const nextCallId = () => {
      id += 1;
      return id;
    };
    const placement = () => this.placement;
    this.executor = new Executor({
      self: 1,
      name: "n1",
      incarnation: 7,
      digest: () => "digest",
      nextCallId,
      placement,
    });
    this.give({ type: "wall-clock", epochMs: 1_700_000_000_000 });
  }

  give(input: ExecutorInput): ExecutorEffect[] {
    const effects = this.executor.step(input, this.nowMs);
    for (const effect of effects) {
      if (effect.type === "plugin-call" && effect.kind === "resource-agent") this.calls.push(effect.call);
      else if (effect.type === "operation-result") this.results.push(effect.result);
      else if (effect.type === "plugin-abort") this.aborted.push(effect.id);
      else if (effect.type === "plugin-call") this.checks.push(effect.call.id);
    }
    return effects;
  }

  run(wanted: Operation): void {
    this.give({ type: "operation", operation: wanted });
  }

  /** Answers the last call. */
  answer(outcome: AgentOutcome): void {
    const call = this.calls.at(-1);
    assert(call !== undefined);
    this.give({ type: "plugin-outcome", kind: "resource-agent", id: call.id, outcome });
  }

  /** Answers the last call, a monitor, with this state. */
  state(state: "running" | "promoted" | "stopped" | "failed"): void {
    this.answer({ outcome: "state", state });
  }

  tickTo(nowMs: number): void {
    this.nowMs = nowMs;
    this.give({ type: "tick" });
  }

  get verbs(): string[] {
    return this.calls.map((call) => call.verb);
  }

  get last(): OperationResult {
    const result = this.results.at(-1);
    assert(result !== undefined);
    return result;
  }
}
