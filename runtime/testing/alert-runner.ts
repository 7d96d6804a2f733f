// Runs the alert plugins of a test cluster. Each has one recipient that all nodes can reach.

import type { Alert, NotDelivered } from "../../sdk/mod.ts";
import type { FakeWorld } from "../../sdk/testing/mod.ts";
import type { AlertCall, AlertOutcome } from "../services/calls.ts";
import type { SinkHost } from "../sim/environment.ts";
import type { Recipient } from "./types.ts";
import type { CallResult, RunningCall, VirtualCalls } from "./virtual-call.ts";

export interface AlertRunnerDeps {
  readonly recipients: Readonly<Record<string, Recipient>>;
  /** Validated, with defaults. */
  readonly parameters: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly worlds: ReadonlyMap<string, FakeWorld>;
  readonly calls: VirtualCalls;
  readonly onDelivery: (node: string, recipient: string, alert: Alert, outcome: AlertOutcome) => void;
}

export class AlertRunner implements SinkHost {
  readonly #node: string;
  readonly #deps: AlertRunnerDeps;
  readonly #running = new Map<number, { readonly call: AlertCall; readonly running: RunningCall }>();
  readonly #states = new Map<string, Map<string, string>>();

  constructor(node: string, setup: AlertRunnerDeps) {
    this.#node = node;
    this.#deps = setup;
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  underWay(sink: string): readonly AlertCall[] {
    return [...this.#running.values()].map(({ call }) => call).filter((call) => call.sink.id === sink);
  }

  perform(call: AlertCall, respond: (outcome: AlertOutcome) => void): void {
    const { id } = call.sink;
    const { recipients, parameters, worlds, calls, onDelivery } = this.#deps;
    const recipient = recipients[id];
    const world = worlds.get(id);
    if (recipient === undefined || world === undefined) throw new Error(`there is no recipient ${id}`);

    const { alert } = call;
    if (alert === undefined) {
      respond({ outcome: "done" });
      return;
    }

    const state = this.#states.get(id) ?? new Map<string, string>();
    this.#states.set(id, state);
    const running = calls.begin({
      context: { ...world.context(parameters[id] ?? {}), node: this.#node, resource: id },
      invoke: async (ctx) => await recipient.sink.spec.deliver(alert, ctx),
      timeoutMs: call.timeoutMs,
      state,
      ended: (result) => {
        this.#running.delete(call.id);
        const outcome = outcomeOf(result);
        onDelivery(this.#node, id, alert, outcome);
        respond(outcome);
      },
    });
    this.#running.set(call.id, { call, running });
  }

  abort(id: number): void {
    this.#running.get(id)?.running.abort();
  }

  /** Drops all pending calls, because the process has exited. */
  forget(): void {
    for (const { running } of this.#running.values()) running.drop();
    this.#running.clear();
  }
}

function isNotDelivered(answer: unknown): answer is NotDelivered {
  return typeof answer === "object" && answer !== null && "reason" in answer;
}

function outcomeOf(result: CallResult): AlertOutcome {
  if ("error" in result) {
    const reason = result.error instanceof Error ? result.error.message : String(result.error);
    return { outcome: result.late ? "timeout" : "error", reason };
  }
  const { answer } = result;
  if (!isNotDelivered(answer)) return { outcome: "done" };
  const { reason } = answer;
  return "gone" in answer
    ? { outcome: "gone", reason }
    : { outcome: "error", reason, retryAfterMs: answer.retryAfterMs };
}
