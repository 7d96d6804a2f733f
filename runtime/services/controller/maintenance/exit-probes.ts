// Probes the unmanaged services of a node that is about to leave. This runs on that node, not on the coordinator.
//
// Nothing monitors services in maintenance. So the status still lists a service that was stopped by hand, and the
// absent node would be fenced for it when the maintenance ends. The services are probed one at a time, until one is not
// found stopped: the node then leaves something running anyway.

import { childNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { isTrue } from "../../../model/values/text.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import type { Operation } from "../../operation.ts";
import { isConnection } from "../../remote/messages.ts";
import type { TransitionGraph } from "../../transition.ts";
import { activeResources, lastCallId } from "../status/history.ts";
import { isProbe, operationOf } from "../transition/operations.ts";

/** How long to wait for the commit of a result. It takes milliseconds, unless the coordinator changes meanwhile. */
const COMMIT_TIMEOUT_MS = 5_000;

interface ExitProbesConfig {
  readonly nodeId: string;
  readonly runId: string;
  readonly kernel: { readonly cib: Element; readonly standing: QuorumState | undefined };
  readonly plan: (cib: Element) => TransitionGraph;
  readonly execute: (operation: Operation) => void;
}

export class ExitProbes {
  readonly #config: ExitProbesConfig;
  /** Undefined until the node is ready to leave. */
  #queue: Operation[] | undefined;
  #latest: { readonly resource: string; readonly previousCallId: number; readonly untilMs: number } | undefined;

  constructor(config: ExitProbesConfig) {
    this.#config = config;
  }

  deadlineMs(nowMs: number): number | undefined {
    return this.#latest !== undefined && this.#latest.untilMs > nowMs ? this.#latest.untilMs : undefined;
  }

  /** Call whenever the node could leave. Returns true while it has to wait for a result. */
  advance(nowMs: number): boolean {
    const { nodeId, kernel, execute } = this.#config;
    const { cib, standing } = kernel;
    const active = activeResources(cib, nodeId);
    // `stop --keep-services` sets this attribute, which lasts until the node is back.
    const keepsServices = isTrue(transientAttribute(cib, nodeId, "maintenance"));
    if (active.length === 0 || keepsServices || standing?.primary !== true) return false;

    const latest = this.#latest;
    if (latest !== undefined && active.includes(latest.resource))
      return nowMs < latest.untilMs && lastCallId(cib, nodeId, latest.resource) <= latest.previousCallId;

    this.#queue ??= this.#probesOf(new Set(active));
    const probe = this.#queue.shift();
    if (probe === undefined) return false;

    const resource = probe.resource.id;
    const untilMs = nowMs + probe.timeoutMs + COMMIT_TIMEOUT_MS;
    this.#latest = { resource, previousCallId: lastCallId(cib, nodeId, resource), untilMs };
    execute(probe);
    return true;
  }

  /** The probes that the scheduler would plan if the node had no history. There are none where probes are disabled. */
  #probesOf(resources: ReadonlySet<string>): Operation[] {
    const { nodeId, runId, kernel, plan } = this.#config;
    const { synapses } = plan(withoutHistory(kernel.cib, nodeId));
    return synapses
      .filter(({ action }) => isProbe(action) && action.nodeId === nodeId)
      .flatMap(({ action }) => operationOf(action, 0, runId) ?? [])
      .filter(({ resource }) => resources.has(resource.id) && !isConnection(resource));
  }
}

function withoutHistory(cib: Element, nodeId: string): Element {
  const state = nodeState(cib, nodeId);
  const ancestors = [cib, childNamed(cib, "status"), state];
  const strip = (part: Element): Element =>
    ancestors.includes(part) ? withChildren(part, part.children.filter(({ name }) => name !== "lrm").map(strip)) : part;
  return strip(cib);
}
