// Starts, stops, restarts and unmanages resources, and clears their failures.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { implicitResource } from "../../model/cib/implicit-resources.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { activeHosts, findStatus } from "../../model/edits/move.ts";
import { type EditResult, findAnyNode, findResource, withCautions } from "../../model/edits/plan.ts";
import { isStopped, isUnmanaged, manageEdits, startEdits, stopEdits } from "../../model/edits/resource.ts";
import { restartEdits } from "../../model/edits/restart.ts";
import { editEach, outermostResources, selectResources } from "../../model/edits/selection.ts";
import { named } from "../../model/status/format.ts";
import { clusterStatus } from "../../model/status.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { unobservedOn } from "../../services/start-records/reported.ts";
import { resolveSelector, type Selector, toSelection } from "../arguments.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import type { Connection } from "../connection.ts";
import { queryCib, type Session, sendRequest } from "../session.ts";
import { watch } from "../watch.ts";
import type { RollingRestart } from "./rolling-restart.ts";
import { isActive } from "./state.ts";

/**
 * How long a cleanup waits for its probes: half their default timeout. A probe may hang, as for the service that is
 * being repaired, and must not hold the operator up.
 */
const PROBE_WAIT_MS = 10_000;
const PROBE_THROTTLE_MS = 50;

export function startResources(session: Session, selector: Selector): Change {
  return setTargetRole(session, selector, startEdits, "running");
}

/** Disables the resources, which stay stopped until they are started again. */
export function stopResources(session: Session, selector: Selector): Change {
  return setTargetRole(session, selector, stopEdits, "stopped");
}

function setTargetRole(
  session: Session,
  selector: Selector,
  edit: (cib: Element, id: string, selected: readonly string[]) => EditResult,
  kind: "running" | "stopped",
): Change {
  // With `undoes`, a selection of all resources also takes the stopped members of groups and clones.
  const selection = { ...toSelection(selector), undoes: kind === "running" ? isStopped : undefined };
  return new Change(session, {
    edit: (cib) => editEach(cib, selection, edit),
    goal: (cib) => ({ kind, resources: outermostResources(cib, orThrow(selectResources(cib, selection))) }),
  });
}

/**
 * Restarts resources where they run, with all that depends on them. If the selector names a node, only the instances
 * there restart.
 */
export async function restartResources(
  session: Session,
  selector: Selector,
  { ignoreFailedReload = false } = {},
): Promise<Change> {
  const moment = new Date().toISOString();
  const { cib } = await queryCib(session);
  const { resources } = clusterStatus(cib);
  const runs = (id: string): boolean => {
    const status = findStatus(resources, id);
    return status !== undefined && isActive(status);
  };
  // A stopped resource is an error only if it was named.
  const ids = resolveSelector(cib, selector).filter((id) => toSelection(selector).ids.includes(id) || runs(id));
  if (ids.length === 0) throw refused("stopped", "None of these resources runs. Nothing was restarted.");

  const { node: nodeName } = toSelection(selector);
  const node = nodeName === undefined ? undefined : orThrow(findAnyNode(cib, nodeName)).name;
  // Imported on demand, because the scheduler is large.
  const { checkRestart } = await import("./restart-check.ts");
  return new Change(session, {
    edit: (now) => editEach(now, { ids }, (edited, id) => restartWithCaution(edited, id, moment, node)),
    check: checkRestart(session, ids, ignoreFailedReload, node),
    goal: () => ({ kind: "restarted", resources: ids }),
  });
}

function restartWithCaution(cib: Element, id: string, moment: string, node: string | undefined): EditResult {
  const result = restartEdits(cib, id, moment, node);
  if (node === undefined || "refused" in result) return result;

  const primaries = activeHosts(clusterStatus(cib), id, true);
  const caution = `${node} is the primary of "${id}", which has none until ${node} is back or another instance is promoted. A rolling restart switches over first.`;
  return primaries.length > 0 && primaries.every((primary) => primary === node)
    ? withCautions(result, [caution])
    : result;
}

/** Restarts the instances of a clone one at a time: the replicas first, and the primary after a switchover. */
export async function rollingRestart(
  session: Session,
  id: string,
  { ignoreFailedReload = false } = {},
): Promise<RollingRestart> {
  // Imported on demand, because the scheduler is large.
  const { createRollingRestart } = await import("./rolling-restart.ts");
  return createRollingRestart(session, id, ignoreFailedReload);
}

/** The cluster neither starts nor stops an unmanaged resource. */
export function setManaged(session: Session, selector: Selector, managed: boolean): Change {
  const selection = { ...toSelection(selector), undoes: managed ? isUnmanaged : undefined };
  return new Change(session, {
    edit: (cib) => editEach(cib, selection, (now, id, selected) => manageEdits(now, id, managed, selected)),
  });
}

/**
 * Clears failures, probes again and waits up to 10 s for the results; by default of all resources. `node` limits that
 * to one node. Returns a summary.
 */
export async function cleanupResources(
  session: Session,
  selector: Selector = {},
  signal?: AbortSignal,
): Promise<string> {
  const { node: nodeName, ...criteria } = typeof selector === "string" ? toSelection(selector) : selector;
  const { cib } = await queryCib(session);
  const node = nodeName === undefined ? undefined : orThrow(findAnyNode(cib, nodeName)).name;
  const resources = Object.keys(criteria).length === 0 ? [undefined] : resolveSelector(cib, criteria);
  for (const id of resources) if (id !== undefined) requireKnown(cib, id);

  const texts: string[] = [];
  for (const resource of resources)
    texts.push(await sendRequest(session, { request: "cleanup", ...given({ node, resource }) }, signal));

  const due = await awaitProbes(session, cib, signal);
  if (due.length > 0) texts.push(`Not probed yet: ${named(due)}. "systole status" will show the result.`);
  return texts.join("\n");
}

/**
 * Makes the nodes forget that they have started a resource, without stopping it. One that is still configured is probed
 * again. `nodeName` limits that to one node. Returns a summary.
 */
export async function releaseResource(session: Session, id: string, nodeName?: string): Promise<string> {
  const { cib } = await queryCib(session);
  const node = nodeName === undefined ? undefined : orThrow(findAnyNode(cib, nodeName)).name;
  requireKnown(cib, id);
  return await sendRequest(session, { request: "cleanup", resource: id, release: true, ...given({ node }) });
}

/**
 * Refuses an unknown id. Besides configured resources, it accepts all that the status names: a part of a bundle, a
 * guest's connection, and an orphan, which is not configured but still runs or has failed.
 */
function requireKnown(cib: Element, id: string): void {
  const isOrphan = clusterStatus(cib).resources.some((resource) => resource.orphan && resource.id === id);
  const isImplicit = implicitResource(cib, id) !== undefined || remoteNodes(cib).has(id);
  if (!isOrphan && !isImplicit) orThrow(findResource(cib, id));
}

export const controlOperations = ({ checked, optional, text, flag, signal, options, selector }: Binder) => ({
  start: checked(startResources, "start(selector)", selector),
  stop: checked(stopResources, "stop(selector)", selector),
  restart: checked(restartResources, "restart(selector, options)", selector, options({ ignoreFailedReload: flag })),
  rollingRestart: checked(rollingRestart, "rollingRestart(id, options)", text, options({ ignoreFailedReload: flag })),
  setManaged: checked(setManaged, "setManaged(selector, managed)", selector, flag),
  cleanup: checked(cleanupResources, "cleanup(selector, signal)", optional(selector), optional(signal)),
  release: checked(releaseResource, "release(id, node)", text, optional(text)),
});

/**
 * Waits for the probes that follow a cleanup. Until they have run, a running service has no history, and the next
 * command could not tell where it runs.
 * Resolves to the probes that are still due at the timeout, as "web on n1". Those that were already due in `before` do
 * not count.
 */
async function awaitProbes(connection: Connection, before: Element, signal?: AbortSignal): Promise<string[]> {
  const earlier = new Set(dueProbes(before));

  let due: string[] = [];
  for await (const _ of watch(connection, { timeoutMs: PROBE_WAIT_MS, throttleMs: PROBE_THROTTLE_MS, signal })) {
    const { cib } = await queryCib(connection);
    due = dueProbes(cib).filter((probe) => !earlier.has(probe));
    if (due.length === 0) break;
  }
  return due;
}

function dueProbes(cib: Element): string[] {
  return nodeStates(cib).flatMap(({ attributes }) =>
    unobservedOn(cib, attributes["id"] ?? "").map(({ id }) => `${id} on ${attributes["uname"]}`),
  );
}
