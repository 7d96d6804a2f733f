// Builds a node's own <node_state>, and merges it into the status when a view forms.
//
// When a coordinator dies, uncommitted results and pending operations exist only on the nodes. The next one must know
// them before its first plan, or it could start a resource twice. Only entries newer than the status are merged, so
// cleaned-up history does not return, and a pending entry survives only if the node confirms it.
//
// A resource that the node no longer knows is removed from the status and probed again: the node clears its history at
// once on a cleanup, which may never be committed. If it was active, a <start_record> takes the place of its history
// (start-records/reported.ts).

import { indexOfChild } from "../../kernel/cib/child-index.ts";
import { childNamed, childrenNamed, type Element, element, withChildren } from "../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { BOOT, formatBootMark } from "../../model/fencing/boots.ts";
import { formatRestart, INHERITED_WATCHDOG, RESTART, type RestartReport } from "../../model/fencing/restarts.ts";
import { ENTRY } from "../../model/history/entries.ts";
import { RELEASE } from "../../model/status/nodes.ts";
import { compareText } from "../../model/values/text.ts";
import { attributesElement } from "../attributes/edits.ts";
import type { ResourceIdentity } from "../calls.ts";
import { callIdOf, isActive } from "../controller/status/history.ts";
import { INCARNATION } from "../controller/status/node-states.ts";
import { identityIn, recordElement, START_RECORD } from "../start-records/reported.ts";
import type { ExecutorConfig } from "./contract.ts";
import { isPending, isRecurring, PENDING_CALL_ID, recordPending } from "./history.ts";
import type { ResourceState } from "./resource-state.ts";

interface NodeIdentity {
  readonly self: NodeId;
  readonly name: string;
  readonly incarnation: Incarnation;
  readonly boot?: string | undefined;
  readonly restart?: RestartReport | undefined;
  readonly version?: string | undefined;
}

/**
 * The <node_state> that this node reports. Its transient attributes are those of this incarnation, and at first those
 * that a crashed process has left.
 */
export function ownNodeState(
  cib: Element,
  lrm: Element,
  { self, name, incarnation, boot, restart, version }: NodeIdentity,
): Element {
  const id = `${self}`;
  const recorded = nodeState(cib, id);
  const isCurrent = recorded?.attributes[INCARNATION] === `${incarnation}`;
  const attributes = isCurrent
    ? childNamed(recorded, "transient_attributes")
    : attributesElement(id, restart?.attributes ?? []);
  const reported = {
    id,
    uname: name,
    in_ccm: "true",
    crmd: "online",
    join: "member",
    expected: "member",
    [INCARNATION]: `${incarnation}`,
    ...(boot === undefined ? {} : { [BOOT]: formatBootMark({ incarnation, boot }) }),
    ...(restart === undefined ? {} : { [RESTART]: formatRestart(incarnation, restart) }),
    ...(restart?.inheritsWatchdog === true ? { [INHERITED_WATCHDOG]: "true" } : {}),
    ...(version === undefined ? {} : { [RELEASE]: version }),
  };
  return element("node_state", reported, attributes === undefined ? [lrm] : [lrm, attributes]);
}

/** Merges a member's own <node_state> into the recorded one. */
export function mergeNodeState(recorded: Element, own: Element): Element {
  if (recorded.attributes[INCARNATION] !== own.attributes[INCARNATION]) return own;

  const ownLrm = childNamed(own, "lrm");
  const ownResources = childNamed(ownLrm, "lrm_resources");
  const lrm = childNamed(recorded, "lrm");
  if (lrm === undefined)
    return ownLrm === undefined ? recorded : withChildren(recorded, [...recorded.children, ownLrm]);

  // Take the histories in which the node has something newer than the status.
  const recordedResources = childNamed(lrm, "lrm_resources");
  const newest = newestCallId(recordedResources);
  const resources = [...(recordedResources?.children ?? [])];
  for (const reported of childrenNamed(ownResources, "lrm_resource")) {
    const at = indexOfChild(recordedResources?.children ?? [], reported.name, reported.attributes["id"]);
    const merged = newerHistory(resources[at], reported, newest);
    if (merged === undefined) continue;
    if (at < 0) resources.push(merged);
    else resources[at] = merged;
  }

  // Drop the resources and operations that the node no longer knows.
  const remembered = resources.flatMap((resource) => {
    const reported = childNamed(ownResources, "lrm_resource", resource.attributes["id"] ?? "");
    return reported === undefined ? [] : [withoutEnded(resource, reported)];
  });

  if (recordedResources === undefined) {
    return ownResources === undefined ? recorded : replaced(recorded, lrm, withChildren(lrm, [ownResources]));
  }
  const histories = withChildren(recordedResources, remembered);
  return replaced(recorded, lrm, withRecords(replaced(lrm, recordedResources, histories), [lrm, ownLrm]));
}

/**
 * Adds a <start_record> for each resource that may be running according to one of the `sources`, but has no history in
 * the merged <lrm>.
 */
function withRecords(merged: Element, sources: readonly (Element | undefined)[]): Element {
  const listed = new Set(childNamed(merged, "lrm_resources")?.children.map(({ attributes }) => attributes["id"]));
  const children = merged.children.filter(({ name }) => name !== START_RECORD);

  for (const lrm of sources) {
    const histories = childrenNamed(childNamed(lrm, "lrm_resources"), "lrm_resource");
    for (const candidate of [...childrenNamed(lrm, START_RECORD), ...histories]) {
      const isRecord = candidate.name === START_RECORD;
      if (listed.has(candidate.attributes["id"]) || !(isRecord || isActive(candidate))) continue;
      listed.add(candidate.attributes["id"]);
      children.push(isRecord ? candidate : recordElement(identityIn(candidate)));
    }
  }
  return withChildren(merged, children);
}

/**
 * Replaces pending entries by the node's own, and drops recurring ones that it no longer runs: their cancellation was
 * never committed.
 */
function withoutEnded(resource: Element, reported: Element): Element {
  if (!resource.children.some((entry) => isPending(entry.attributes) || isRecurring(entry))) return resource;
  const entries = resource.children.flatMap((entry) => {
    const own = childNamed(reported, ENTRY, entry.attributes["id"] ?? "");
    if (isPending(entry.attributes)) return own ?? [];
    return isRecurring(entry) && own === undefined ? [] : entry;
  });
  return withChildren(resource, entries);
}

/**
 * The history that the node has `reported`, if it has a pending entry or one whose call id is above `newest`, the
 * highest that the status has for this node. Older entries that the status lacks are left out, because a cleanup has
 * deleted them.
 */
function newerHistory(recorded: Element | undefined, reported: Element, newest: number): Element | undefined {
  const isNew = (entry: Element) => callIdOf(entry) > newest || callIdOf(entry) === PENDING_CALL_ID;
  if (!reported.children.some(isNew)) return undefined;

  const entries = reported.children.flatMap((entry) => {
    if (isNew(entry)) return [entry];
    const known = childNamed(recorded, entry.name, entry.attributes["id"] ?? "");
    if (known === undefined) return [];
    // A command may have changed the digests of a recorded result, to cause a restart or to avoid one.
    return [callIdOf(known) === callIdOf(entry) ? known : entry];
  });
  return withChildren(reported, entries);
}

function newestCallId(resources: Element | undefined): number {
  let newest = 0;
  for (const resource of childrenNamed(resources, "lrm_resource")) {
    for (const entry of resource.children) newest = Math.max(newest, callIdOf(entry));
  }
  return newest;
}

function replaced(parent: Element, child: Element, by: Element): Element {
  return mapChildren(parent, (candidate) => (candidate === child ? by : candidate));
}

/**
 * The node's <lrm>, with pending operations. `unobserved` are the resources that may be running, but have no history.
 */
export function lrmOf(
  resources: Iterable<ResourceState>,
  unobserved: Iterable<ResourceIdentity>,
  config: ExecutorConfig,
  epochOffsetMs: number,
): Element {
  const sorted = [...resources].sort((a, b) => compareText(a.id, b.id));
  const histories = sorted.flatMap((state) => historyWithPending(state, config, epochOffsetMs) ?? []);
  const records = [...unobserved].sort((a, b) => compareText(a.id, b.id)).map(recordElement);
  return element("lrm", { id: `${config.self}` }, [element("lrm_resources", {}, histories), ...records]);
}

function historyWithPending(
  state: ResourceState,
  { self: node, incarnation, name, digest }: ExecutorConfig,
  epochOffsetMs: number,
): Element | undefined {
  let { history } = state;
  const { running } = state;
  const pending = state.queue.map(({ operation, arrivedMs }) => ({ operation, sinceMs: arrivedMs }));
  if (running !== undefined) pending.unshift({ operation: running.run.operation, sinceMs: running.run.startedMs });

  for (const { operation, sinceMs } of pending) {
    const startedEpochMs = Math.max(0, sinceMs + epochOffsetMs);
    history = recordPending(history, { operation, node, incarnation, startedEpochMs }, name, digest);
  }
  return history;
}
