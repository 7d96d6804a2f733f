// Resource cleanup: deletes the failures and the operation history of resources, so that they are probed again. Until
// those probes have answered, transition/probes.ts holds back the actions that could disturb a running service.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { FEATURES } from "../../kernel/release.ts";
import { idOf } from "../../model/cib/elements.ts";
import { implicitResource, recordedIds } from "../../model/cib/implicit-resources.ts";
import { baseId, isResource } from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { nodeState, nodeStates } from "../../model/cib/status-section.ts";
import { entriesOf, historiesOf, isCancelledStart } from "../../model/history/entries.ts";
import { endSeriesEdits, type FenceSeries } from "../../model/records/fence-loops.ts";
import { isLocked } from "../../model/records/shutdown-lock.ts";
import { compareText } from "../../model/values/text.ts";
import { formatUnknownNode } from "../node-events.ts";
import { reportEdit, unobservedOn, withdrawalEdits } from "../start-records/reported.ts";
import { type ControllerContext, type ExecutorNode, executorNodes, type Respond } from "./effects.ts";
import { isConfigured } from "./maintenance/kept-services.ts";
import { activeResources, historyOf, isActive } from "./status/history.ts";
import { clearFailureEdits, forgetResourceEdits } from "./status/results.ts";
import { keepLockEdits } from "./status/shutdown-locks.ts";

export interface Cleanup {
  readonly resource?: string;
  readonly node?: string;
  readonly operation?: string;
  /** Releases the resource: its nodes also forget their start records of it, without stopping it. */
  readonly release?: true;
}

/** Cleans up a resource, or all, on one node or on all. `respond` is called on commit, or with the refusal. */
export function cleanUp(request: Cleanup, context: ControllerContext, respond: Respond = () => {}): void {
  const { writer, config } = context;
  const nodes = executorNodes(context).filter((node) => request.node === undefined || node.name === request.node);
  if (nodes.length === 0) {
    respond({ outcome: "refused", code: "no-such-node", reason: formatUnknownNode(request.node ?? "", config.nodes) });
    return;
  }

  const wanted = request.resource === undefined ? undefined : primitivesOf(writer.working, request.resource);
  const parts = nodes.map((node) => cleanUpNode(node, wanted, request, context));
  const isCleared = ({ resource, node }: FenceSeries) =>
    (wanted?.has(resource) ?? true) && nodes.some(({ name }) => name === node);
  const edits = [
    ...parts.flatMap((part) => part.edits),
    ...(context.primary ? endSeriesEdits(writer.working, isCleared) : []),
  ];
  if (edits.length === 0 && request.resource !== undefined && wanted?.size === 0) {
    const reason = `There is no resource ${request.resource} in the configuration, and nothing of it in the history.`;
    respond({ outcome: "refused", code: "no-such-resource", reason });
    return;
  }

  const where = request.node === undefined ? "" : ` on ${request.node}`;
  const skipped = parts.flatMap((part) => part.skipped);
  const done = request.release ? "Requested the release of" : "Cleared the failures of";
  const text = [`${done} ${request.resource ?? "all resources"}${where}.`, ...skipped].join(" ");
  writer.write(edits, () => respond({ outcome: "done", text, ...(skipped.length > 0 && { skipped }) }));
  if (edits.length > 0) context.replan("failures and history were cleaned up");
}

/** Has the resources probed again on an online node, after a maintenance. Unlike a cleanup, it keeps fail counts. */
export function reprobeEdits(node: ExecutorNode, resources: readonly string[], context: ControllerContext): CibEdit[] {
  const [cib, id] = [context.writer.working, `${node.id}`];
  const histories = resources
    .flatMap((resource) => historyOf(cib, id, resource) ?? [])
    .filter((history) => !isLocked(history));

  const cause = context.featureLevel >= FEATURES.resumedProbes && ({ wasUnmanaged: true } as const);
  for (const history of histories) context.send(node.id, { type: "history-clear", resource: idOf(history), ...cause });
  return [
    ...histories.filter(isActive).map((history) => reportEdit(id, history)),
    ...histories.flatMap((history) => forgetResourceEdits(cib, id, idOf(history))),
  ];
}

interface NodeCleanup {
  readonly edits: readonly CibEdit[];
  /** A message about any history that is kept. */
  readonly skipped: readonly string[];
}

/**
 * Returns the edits for one node, and tells its executor to forget the histories. The history of a running service is
 * replaced by a start record, which forces a probe even if probes are disabled or the service was deleted.
 */
function cleanUpNode(
  node: ExecutorNode,
  wanted: ReadonlySet<string> | undefined,
  { node: named, operation, release }: Cleanup,
  context: ControllerContext,
): NodeCleanup {
  const cib = context.writer.working;
  const id = `${node.id}`;
  const isAway = context.incarnationOf(node.id) === undefined;
  const isWanted = (resource: string) => wanted === undefined || wanted.has(baseId(resource)) || wanted.has(resource);

  const running = activeResources(cib, id).filter(isWanted);
  // An absent node cannot be probed. Without their histories, its services would start a second time.
  const staying = new Set(isAway ? running : []);
  // A release also covers a record whose probe is still to come.
  const unobserved = release && !isAway ? unobservedOn(cib, id).map((resource) => resource.id) : [];
  // A probe cannot stand in for the stop after a cancelled start.
  const histories = historiesOf(nodeState(cib, id)).filter((history) => release || !awaitsStop(history));
  const forgotten = [...histories.map(idOf), ...unobserved].filter(
    (resource) => isWanted(resource) && !staying.has(resource),
  );

  for (const resource of isAway ? [] : forgotten)
    context.send(node.id, { type: "history-clear", resource, ...given({ release }) });

  // The resources whose fail counts are cleared. Undefined stands for all.
  const failed = wanted === undefined ? [undefined] : [...new Set([...wanted, ...forgotten])];
  // A released service that is still configured would otherwise count as stopped where probes are disabled.
  const isProbed = (resource: string) => !isAway && (!release || isConfigured(cib, resource));
  const edits = [
    ...running
      .filter(isProbed)
      .flatMap((resource) => historyOf(cib, id, resource) ?? [])
      .filter((history) => release || !awaitsStop(history))
      .map((history) => reportEdit(id, history)),
    ...forgotten.flatMap((resource) => forgetResourceEdits(cib, id, resource)),
    // Only a cleanup that names the node releases its shutdown locks.
    ...(named === undefined ? keepLockEdits(cib, id, isWanted) : []),
    ...forgotten.filter((resource) => !isProbed(resource)).flatMap((resource) => withdrawalEdits(cib, id, resource)),
    ...failed.flatMap((resource) => clearFailureEdits(cib, id, resource, operation)),
  ];

  if (staying.size === 0) return { edits, skipped: [] };
  const kept = `${[...staying].sort(compareText).join(", ")} on ${node.name}`;
  return {
    edits,
    skipped: [`Not ${release ? "released" : "probed again"}: ${kept}, because ${node.name} is offline.`],
  };
}

function awaitsStop(history: Element): boolean {
  return entriesOf(history).some(isCancelledStart);
}

/** The primitives of a resource, implicit ones included. An orphan stands for itself. */
function primitivesOf(cib: Element, id: string): Set<string> {
  const found = new Set<string>();
  const visit = (parent: Element | undefined) => {
    for (const child of parent?.children ?? []) {
      if (!isResource(child)) continue;
      if (child.attributes["id"] === id) for (const part of recordedIds(child)) found.add(part);
      else visit(child);
    }
  };
  visit(configSection(cib, "resources"));

  const recorded = nodeStates(cib).flatMap(historiesOf).map(idOf);
  if (found.size === 0 && recorded.includes(id)) found.add(id);
  // A bundle may have had more replicas.
  for (const part of recorded) if (implicitResource(cib, part)?.bundle === id) found.add(part);
  return found;
}
