// Runs requests: single agent calls that are not operations, so they leave no history and cannot fail the resource.
// They are an operator's actions and reloads, vetoes, unrecorded monitors, and stops of stray copies.
//
// A request runs only while its resource is idle, and is aborted if it delays an operation: the coordinator would time
// that out, and a failed stop gets the node fenced.
//
// A veto asks the agent whether a switchover is safe. A stray copy is a service that runs although the cluster has not
// started it (../calls.ts).

import type { Placement } from "../../../sdk/mod.ts";
import type { ErrorCode } from "../../kernel/error-codes.ts";
import { earliest } from "../../kernel/machine.ts";
import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { type AgentCall, type AgentOutcome, type PluginAbort, type PluginCall, STRAY_STOP } from "../calls.ts";
import type { AgentRequest, RequestOutcome } from "../messages.ts";
import type { Operation } from "../operation.ts";
import { type ExitStatus, exitStatusOf } from "./ocf.ts";
import { withPlacement } from "./placement-meta.ts";
import { ABORT_GRACE_MS, isIdle, newResourceState, type ResourceState } from "./resource-state.ts";

export const MAX_REQUESTS = 64;
/** How long a request may delay an operation that the coordinator waits for. */
export const YIELD_AFTER_MS = 5000;

const STATES: ReadonlyMap<number, string> = new Map([
  [OCF.notRunning, "stopped"],
  [OCF.ok, "running"],
  [OCF.promoted, "promoted"],
]);

/** A request with the resource's configured parameters on this node. */
export interface ConfiguredRequest extends AgentRequest {
  /** The configured parameters. Undefined if no such service is configured. */
  readonly parameters: Readonly<Record<string, string>> | undefined;
}

export type RequestEffect =
  | PluginCall<"resource-agent">
  | PluginAbort<"resource-agent">
  | { readonly type: "request-answer"; readonly requestId: string; readonly outcome: RequestOutcome };

export interface RequestDeps {
  readonly nodeName: string;
  readonly resources: Map<string, ResourceState>;
  /** Registers a call that blocks the resource's next operation until `untilMs`. Returns its id. */
  readonly occupy: (state: ResourceState, untilMs: number) => number;
  readonly placementOf: (resource: string) => Placement | undefined;
  readonly markDirty: (state: ResourceState) => void;
  readonly emit: (effect: RequestEffect) => void;
}

interface PendingRequest {
  readonly request: ConfiguredRequest;
  readonly deadlineMs: number;
  call: { readonly id: number; readonly state: ResourceState } | undefined;
}

export class Requests {
  readonly #deps: RequestDeps;
  readonly #pending = new Set<PendingRequest>();

  constructor(deps: RequestDeps) {
    this.#deps = deps;
  }

  get deadlineMs(): number | undefined {
    if (this.#pending.size === 0) return undefined;
    return earliest(...[...this.#pending].flatMap((pending) => [pending.deadlineMs, yieldAtMs(pending)]));
  }

  add(request: ConfiguredRequest, nowMs: number): void {
    const pending = { request, deadlineMs: nowMs + request.timeoutMs, call: undefined };
    if (this.#pending.size < MAX_REQUESTS) this.#pending.add(pending);
    else this.#refuse(pending, "busy", `${MAX_REQUESTS} requests wait on ${this.#deps.nodeName}. Try again later.`);
  }

  /** Answers the request that this call belonged to, if any, and returns its verb. */
  outcome(id: number, outcome: AgentOutcome): AgentRequest["verb"] | undefined {
    const pending = [...this.#pending].find(({ call }) => call?.id === id);
    if (pending !== undefined) this.#respond(pending, responseOf(pending, outcome));
    return pending?.request.verb;
  }

  refuseAll(reason: string): void {
    for (const pending of this.#pending) this.#refuse(pending, "interrupted", reason);
  }

  /**
   * Begins the requests that can run, and aborts those that have timed out or delay an operation. `isPrimary` is
   * undefined while a view forms.
   */
  advance(isPrimary: boolean | undefined, nowMs: number): void {
    for (const pending of this.#pending) {
      const { resource, timeoutMs } = pending.request;
      const what = `${nameOf(pending.request)} of ${resource} on ${this.#deps.nodeName}`;
      if (pending.deadlineMs <= nowMs) {
        const how = pending.call === undefined ? "could not begin" : "did not finish";
        this.#abort(pending, "timeout", `${what} ${how} within ${timeoutMs} ms.`, nowMs);
      } else if ((yieldAtMs(pending) ?? Number.POSITIVE_INFINITY) <= nowMs) {
        const reason = `${what} was aborted, because the cluster has an operation for it. Check "systole status", then try again.`;
        this.#abort(pending, "interrupted", reason, nowMs);
      } else if (pending.call === undefined) this.#begin(pending, isPrimary, nowMs);
    }
  }

  /**
   * Begins the request, refuses it, or leaves it waiting. The call is modelled on the resource's latest operation, so a
   * resource without one is refused, except for the stop of a stray copy.
   *
   * A veto or a monitor changes nothing, and waits only until the resource is idle. Any other request needs a primary
   * view too: it waits while a view forms, and is refused without quorum.
   */
  #begin(pending: PendingRequest, isPrimary: boolean | undefined, nowMs: number): void {
    const { request, deadlineMs } = pending;
    const { nodeName, resources } = this.#deps;
    const { stray } = request;

    // The stop of a stray copy needs no earlier operation. The new owner of a remote node has no state for the
    // resources that are stopped there.
    if (stray !== undefined && !resources.has(stray.id)) resources.set(stray.id, newResourceState(stray.id));

    const state = this.#instanceOf(request.resource);
    const basis = stray ? { resource: stray, meta: { [STRAY_STOP]: "true" }, parameters: {} } : state?.latest;
    const mayChangeService = request.verb !== "veto" && request.verb !== "monitor";

    if (request.parameters === undefined) {
      this.#refuse(pending, "not-here", `There is no service ${request.resource}.`);
    } else if (state === undefined || basis === undefined) {
      this.#refuse(pending, "not-here", `${request.resource} has not been probed on ${nodeName}.`);
    } else if (stray !== undefined && state.active) {
      this.#refuse(pending, "interrupted", `${request.resource} has been started on ${nodeName} meanwhile.`);
    } else if (mayChangeService && isPrimary === false) {
      this.#refuse(pending, "no-quorum", `${nodeName} has no quorum, so ${request.resource} is left as it is.`);
    } else if (request.verb === "reload" && isIdle(state) && !state.active) {
      this.#refuse(pending, "stopped", `${request.resource} has stopped on ${nodeName} meanwhile.`);
    } else if (isIdle(state) && (!mayChangeService || isPrimary === true)) {
      const id = this.#deps.occupy(state, deadlineMs + ABORT_GRACE_MS);
      pending.call = { id, state };
      if (mayChangeService) state.observed = undefined;

      const { resource, meta, parameters } = basis;
      const call: AgentCall = {
        id,
        resource,
        verb: request.verb,
        // A running service keeps the parameters of its latest operation, whatever was configured since.
        parameters: state.active ? parameters : request.parameters,
        meta: { ...withoutNotification(meta), ...request.meta },
        timeoutMs: deadlineMs - nowMs,
        // As a probe, in which an agent repairs nothing.
        intervalMs: 0,
      };
      // A monitor is requested only to foresee the probe at the end of a maintenance.
      const placement = request.verb === "monitor" ? this.#deps.placementOf(resource.id) : undefined;
      state.wasUnmanaged ||= placement?.isUnmanaged === true;
      this.#deps.emit({ type: "plugin-call", kind: "resource-agent", call: withPlacement(call, placement, true) });
    }
  }

  /** The resource's state. For a globally unique clone, that of an active instance if there is one. */
  #instanceOf(resource: string): ResourceState | undefined {
    const { resources } = this.#deps;
    const own = resources.get(resource);
    if (own?.active) return own;

    const instances = [...resources.values()].filter(
      ({ id }) => id[resource.length] === ":" && baseId(id) === resource,
    );
    return instances.find(({ active }) => active) ?? own ?? instances[0];
  }

  #abort(pending: PendingRequest, code: ErrorCode, reason: string, nowMs: number): void {
    if (pending.call !== undefined) {
      const { id, state } = pending.call;
      state.otherCall = { id, untilMs: nowMs + ABORT_GRACE_MS };
      this.#deps.markDirty(state);
      this.#deps.emit({ type: "plugin-abort", kind: "resource-agent", id, why: reason });
    }
    this.#refuse(pending, code, reason);
  }

  #refuse(pending: PendingRequest, code: ErrorCode, reason: string): void {
    this.#respond(pending, { outcome: "refused", code, reason });
  }

  #respond(pending: PendingRequest, outcome: RequestOutcome): void {
    this.#pending.delete(pending);
    this.#deps.emit({ type: "request-answer", requestId: pending.request.id, outcome });
  }
}

/**
 * When a running request must be aborted, because the coordinator waits for a queued operation. It does not wait for a
 * recurring monitor that has had its first result.
 */
function yieldAtMs({ call }: PendingRequest): number | undefined {
  const awaited = call?.state.queue.find(
    ({ recurring, operation }) => !recurring || call.state.recurring.get(operation.operationKey)?.last === undefined,
  );
  return awaited && awaited.arrivedMs + YIELD_AFTER_MS;
}

function nameOf({ verb, meta }: AgentRequest): string {
  if (verb === "stop" || verb === "monitor" || verb === "reload") return `The ${verb}`;
  return verb === "veto" ? "The switchover check" : `The action ${meta["action"]}`;
}

function withoutNotification(meta: Operation["meta"]): Operation["meta"] {
  return Object.fromEntries(Object.entries(meta).filter(([name]) => !name.startsWith("notify_")));
}

/**
 * The answer to a requested monitor. If the agent cannot run here and the resource was not active, the answer is
 * "stopped", as for a probe.
 */
function monitorResponse({ rc, reason }: ExitStatus, wasActive: boolean): RequestOutcome {
  const isUnusable = !wasActive && (rc === OCF.notInstalled || rc === OCF.invalidParameter);
  const text = isUnusable ? "stopped" : STATES.get(withoutDegradation(rc));
  return text === undefined ? { outcome: "refused", code: "agent-refused", reason } : { outcome: "done", text };
}

function responseOf({ request: { verb }, call }: PendingRequest, outcome: AgentOutcome): RequestOutcome {
  const state = outcome.outdated?.state;
  const exit = exitStatusOf(state ? { outcome: "state", state } : outcome, false);
  if (verb === "monitor" && exit.status === "done") return monitorResponse(exit, call?.state.active === true);
  if (verb === "reload" && outcome.outcome === "error" && outcome.code === "unimplemented")
    return { outcome: "refused", code: "reload-unsupported", reason: outcome.reason };
  if (outcome.outcome === "done") return { outcome: "done", text: outcome.reason ?? "" };
  if (outcome.outcome === "error") return { outcome: "refused", code: "agent-refused", reason: outcome.reason };
  const code = outcome.outcome === "timeout" ? "timeout" : "agent-unknown";
  return { outcome: "refused", code, reason: outcome.reason ?? "The agent gave no answer." };
}
