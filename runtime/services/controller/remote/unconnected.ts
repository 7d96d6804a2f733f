// Decides which services wait for a remote node that is not connected, because they may be running there. See "What
// waits for a node" in docs/internals/remote-nodes.md, which also defines "unresponsive".

import type { Element } from "../../../kernel/cib/element.ts";
import { memoize } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { isSeen, type RemoteNode, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { isLastOperation } from "../../../model/history/entries.ts";
import { hasKeyFailure } from "../../../model/records/remote-access.ts";
import { isConnection } from "../../remote/messages.ts";
import { isUnseen, isUnused, remoteState, remoteStates } from "../../remote/node-state.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { GraphAction } from "../../transition.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import { skipsProbes } from "../maintenance/kept-services.ts";
import { historyOf, isActive } from "../status/history.ts";
import type { PendingOperations } from "../transition/pending-operations.ts";
import type { TransitionRun } from "../transition/run.ts";

const guestsAmong = memoize((nodes: ReadonlyMap<string, RemoteNode>) =>
  [...nodes.values()].filter(({ host }) => host !== undefined).map(({ name }) => name),
);

export class UnconnectedNodes {
  readonly #run: TransitionRun;
  readonly #pending: PendingOperations;
  /** The planned start of each connection. */
  readonly #starts = new Map<string, number>();

  constructor(run: TransitionRun, pending: PendingOperations) {
    this.#run = run;
    this.#pending = pending;
    for (const { action } of run.graph.synapses) {
      const { id, operation, primitive } = action;
      if (operation === "start" && primitive && isConnection(primitive)) this.#starts.set(primitive.id, id);
    }
  }

  /** The nodes whose probes the plan does not wait for, in the order in which their connections start. */
  skippable(cib: Element): string[] {
    const candidates = new Set([...this.#pending.unresponsive, ...guestsAmong(remoteNodes(cib))]);
    return [...candidates]
      .filter((node) => this.#starts.has(node) && this.#isSkippable(node, cib))
      .sort((left, right) => (this.#starts.get(left) ?? 0) - (this.#starts.get(right) ?? 0));
  }

  /**
   * Whether an activation must wait for the start records of an unconnected node. Where probes are disabled, only these
   * records tell what runs there. An action that the connection itself waits for is not held, which would deadlock.
   */
  holdBack({ id, primitive }: GraphAction, context: ControllerContext): boolean {
    if (primitive === undefined || primitive.class === "stonith" || isConnection(primitive)) return false;
    if (!skipsProbes(configurationOf(context))) return false;

    const cib = context.writer.working;
    const mayHide = (node: string) => isUnreported(node, cib) && this.#mayRun(baseId(primitive.id), node, cib);
    // An earlier plan may have begun to start the connection.
    const starting = this.#pending.all.map(({ operation }) => operation).filter(({ action }) => action === "start");
    if (starting.some(({ resource }) => isConnection(resource) && mayHide(resource.id))) return true;

    const isAhead = (start: number) => this.#run.isOpen(start) || this.#run.stateOf(start) === "waiting";
    const planned = [...this.#starts].filter(([node, start]) => isAhead(start) && isUnreported(node, cib));
    const nodes = [...planned.map(([node]) => node), ...unreachedNodes(context)];
    return nodes.some(mayHide) && !planned.some(([, start]) => this.#run.dependsOn(start, id));
  }

  /**
   * Whether the resource may be running on the node. For a node that answers promptly, the constraints are not
   * consulted, because its services may have been started before they changed.
   */
  #mayRun(resource: string, node: string, cib: Element): boolean {
    if (this.#isSkippable(node, cib)) return false;
    if (!this.#pending.unresponsive.has(node)) return true;

    return this.#run.graph.ownerships?.find((terms) => terms.node === node)?.mayRun?.includes(resource) ?? true;
  }

  /**
   * Whether the plan need not wait for the node's probes, because the cluster has started nothing there since the node
   * was empty, and the node will not answer soon. That holds for a node that has not been connected since, if:
   * - it is unresponsive, and either is recorded as running nothing or is a guest that the cluster has booted; or
   * - it is a guest whose machine is being started just now.
   */
  #isSkippable(node: string, cib: Element): boolean {
    const state = remoteState(cib, node);
    if (state?.attributes["expected"] === "member") return false;

    const host = remoteNodes(cib).get(node)?.host;
    if (this.#pending.unresponsive.has(node))
      return (state !== undefined && isUnused(state)) || (host !== undefined && wasBooted(host, cib));

    return (
      host !== undefined &&
      this.#pending.all.some(({ operation: { action, resource } }) => action === "start" && resource.id === host)
    );
  }
}

/** The node's start records are not reported or not probed yet. */
function isUnreported(node: string, cib: Element): boolean {
  return !isSeen(cib, node) || unobservedOn(cib, node).length > 0;
}

/** Whether the cluster has started this guest's machine itself, instead of finding it running. */
function wasBooted(host: string, cib: Element): boolean {
  const histories = nodeStates(cib)
    .flatMap((state) => historyOf(cib, idOf(state), host) ?? [])
    .filter(isActive);
  return histories.length === 1 && histories[0]?.children.find(isLastOperation)?.attributes["operation"] === "start";
}

/**
 * The remote nodes that an attempt to connect has not reached, until they are connected or fenced. No fence follows a
 * missing key, so there the scheduler holds back what the node may run.
 */
function unreachedNodes(context: ControllerContext): string[] {
  const cib = context.writer.working;
  if (!propertiesIn(configurationOf(context)).startupFencing) return [];

  const lacksKey = (node: string) => nodeStates(cib).some((member) => hasKeyFailure(member, node));
  const unseen = remoteStates(cib).filter(isUnseen).map(idOf);
  return unseen.filter((node) => remoteNodes(cib).get(node)?.kind === "remote" && !lacksKey(node));
}
