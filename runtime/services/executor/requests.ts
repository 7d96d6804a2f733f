// Operator actions and vetoes: single agent calls that leave no history and cannot fail the resource.
//
// A request runs only while its resource is idle, and is aborted if it delays an operation: the coordinator would time that out, and a failed stop gets the
// node fenced.

import { earliest } from "../../kernel/machine.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { AgentCall, AgentOutcome, PluginAbort, PluginCall } from "../calls.ts";
import type { AgentRequest, Operation, RequestOutcome } from "../messages.ts";
import { ABORT_GRACE_MS, isIdle, type Managed } from "./managed.ts";

export const MAX_REQUESTS = 64;
/** How long a request may delay an operation that the coordinator waits for. */
export const YIELD_AFTER_MS = 5000;

/** A request with the resource's configured parameters on this node. */
export interface ConfiguredRequest extends AgentRequest {
  /** Undefined if no such service is configured. */
  readonly parameters: Readonly<Record<string, string>> | undefined;
}

export type RequestEffect =
  | PluginCall<"resource-agent">
  | PluginAbort<"resource-agent">
  | { readonly type: "request-answer"; readonly requestId: string; readonly outcome: RequestOutcome };

export interface RequestParts {
  readonly nodeName: string;
  readonly resources: ReadonlyMap<string, Managed>;
  /** Registers a call that blocks the resource's next operation until `untilMs`. Returns its id. */
  readonly occupy: (managed: Managed, untilMs: number) => number;
  readonly stir: (managed: Managed) => void;
  readonly emit: (effect: RequestEffect) => void;
}

interface Open {
  readonly request: ConfiguredRequest;
  readonly deadlineMs: number;
  call: { readonly id: number; readonly managed: Managed } | undefined;
}

export class Requests {
  readonly #parts: RequestParts;
  readonly #open = new Set<Open>();

  constructor(parts: RequestParts) {
    this.#parts = parts;
  }

  get deadlineMs(): number | undefined {
    if (this.#open.size === 0) return undefined;
    return earliest(...[...this.#open].flatMap((open) => [open.deadlineMs, yieldAtMs(open)]));
  }

  add(request: ConfiguredRequest, nowMs: number): void {
    const open = { request, deadlineMs: nowMs + request.timeoutMs, call: undefined };
    if (this.#open.size < MAX_REQUESTS) this.#open.add(open);
    else this.#refuse(open, "busy", `${MAX_REQUESTS} requests wait on ${this.#parts.nodeName}. Try again later.`);
  }

  /** The verb of the request that this call belonged to, if any. */
  outcome(id: number, outcome: AgentOutcome): AgentRequest["verb"] | undefined {
    const open = [...this.#open].find(({ call }) => call?.id === id);
    if (open !== undefined) this.#answer(open, answerOf(outcome));
    return open?.request.verb;
  }

  /** `isPrimary` is undefined while a view forms. */
  advance(isPrimary: boolean | undefined, nowMs: number): void {
    for (const open of this.#open) {
      const { resource, timeoutMs } = open.request;
      const what = `${nameOf(open.request)} of ${resource} on ${this.#parts.nodeName}`;
      if (open.deadlineMs <= nowMs) {
        const how = open.call === undefined ? "could not begin" : "did not finish";
        this.#abort(open, "timeout", `${what} ${how} within ${timeoutMs} ms.`, nowMs);
      } else if ((yieldAtMs(open) ?? Number.POSITIVE_INFINITY) <= nowMs) {
        const reason = `${what} was aborted, because the cluster has an operation for it. Check "systole status", then try again.`;
        this.#abort(open, "interrupted", reason, nowMs);
      } else if (open.call === undefined) this.#begin(open, isPrimary, nowMs);
    }
  }

  #begin(open: Open, isPrimary: boolean | undefined, nowMs: number): void {
    const { request, deadlineMs } = open;
    const { nodeName } = this.#parts;
    const managed = this.#instanceOf(request.resource);
    const isAction = request.verb === "action";
    if (request.parameters === undefined) {
      this.#refuse(open, "not-here", `There is no service ${request.resource}.`);
    } else if (managed?.latest === undefined) {
      this.#refuse(open, "not-here", `${request.resource} has not been probed on ${nodeName}.`);
    } else if (isAction && isPrimary === false) {
      this.#refuse(open, "no-quorum", `${nodeName} has no quorum, so ${request.resource} is left as it is.`);
    } else if (isIdle(managed) && (!isAction || isPrimary === true)) {
      const id = this.#parts.occupy(managed, deadlineMs + ABORT_GRACE_MS);
      open.call = { id, managed };
      if (isAction) managed.seen = undefined;
      const { resource, meta, parameters } = managed.latest;
      const call: AgentCall = {
        id,
        resource,
        verb: request.verb,
        // A running service keeps the parameters of its latest operation, whatever was configured since.
        parameters: managed.active ? parameters : request.parameters,
        meta: { ...withoutNotification(meta), ...request.meta },
        timeoutMs: deadlineMs - nowMs,
        intervalMs: 0,
      };
      this.#parts.emit({ type: "plugin-call", kind: "resource-agent", call });
    }
  }

  /** For a globally unique clone, prefers an active instance. */
  #instanceOf(resource: string): Managed | undefined {
    const { resources } = this.#parts;
    const instances = [...resources.values()].filter(({ id }) => id === resource || baseId(id) === resource);
    return instances.find(({ active }) => active) ?? instances[0];
  }

  #abort(open: Open, code: string, reason: string, nowMs: number): void {
    if (open.call !== undefined) {
      const { id, managed } = open.call;
      managed.awaited = { id, untilMs: nowMs + ABORT_GRACE_MS };
      this.#parts.stir(managed);
      this.#parts.emit({ type: "plugin-abort", kind: "resource-agent", id, why: reason });
    }
    this.#refuse(open, code, reason);
  }

  #refuse(open: Open, code: string, reason: string): void {
    this.#answer(open, { outcome: "refused", code, reason });
  }

  #answer(open: Open, outcome: RequestOutcome): void {
    this.#open.delete(open);
    this.#parts.emit({ type: "request-answer", requestId: open.request.id, outcome });
  }
}

/** Nobody waits for the later results of a recurring monitor. */
function yieldAtMs({ call }: Open): number | undefined {
  const awaited = call?.managed.queue.find(
    ({ recurring, operation }) => !recurring || call.managed.recurring.get(operation.operationKey)?.last === undefined,
  );
  return awaited && awaited.arrivedMs + YIELD_AFTER_MS;
}

function nameOf({ verb, meta }: AgentRequest): string {
  return verb === "veto" ? "The switchover check" : `The action ${meta["action"]}`;
}

function withoutNotification(meta: Operation["meta"]): Operation["meta"] {
  return Object.fromEntries(Object.entries(meta).filter(([name]) => !name.startsWith("notify_")));
}

function answerOf(outcome: AgentOutcome): RequestOutcome {
  if (outcome.outcome === "done") return { outcome: "done", text: outcome.reason ?? "" };
  if (outcome.outcome === "error") return { outcome: "refused", code: "agent-refused", reason: outcome.reason };
  const code = outcome.outcome === "timeout" ? "timeout" : "agent-unknown";
  return { outcome: "refused", code, reason: outcome.reason ?? "The agent gave no answer." };
}
