// Tells the scheduler how to treat orphans: resources that were deleted from the configuration, but still have a
// history. The stored earlier versions of the configuration supply three facts about each:
//
// - The timeout and on-fail of its stop. With the defaults, renaming a slow database would get its node fenced.
// - The resources that were added with its deletion or later. Any of them may be the same service under a new name, its
//   "successor".
// - Its place in the order in which the services of its node were started.
//
// These facts are written to the status, so that every tool that plans from the CIB gets the same plan.

import type { Element } from "../../../kernel/cib/element.ts";
import { reverted } from "../../../kernel/cib/history.ts";
import { CIB_LIMITS } from "../../../kernel/limits.ts";
import type { CibEdit, LogSnapshot } from "../../../kernel/messages.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { baseId, primitivesIn } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeStatePath, nodeStates } from "../../../model/cib/status-section.ts";
import {
  historiesOf,
  ORPHAN_ON_FAIL,
  ORPHAN_TIMEOUT,
  recordedResult,
  START_ORDER,
  SUCCESSORS,
} from "../../../model/history/entries.ts";
import { remoteState } from "../../remote/node-state.ts";
import type { ScheduleOptions } from "../../scheduler/mod.ts";
import { operationOf, readCluster } from "../../scheduler/read.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import { activeResources, historyPath, isActive } from "../status/history.ts";
import { isDown } from "../status/node-states.ts";
import { isConfigured } from "./kept-services.ts";
import { type Prerequisites, prerequisitesIn, startOrder } from "./start-order.ts";
import { unmanagedServices } from "./unmanaged.ts";

/** This many ids of the greatest length fit into one attribute value. */
const MAX_SUCCESSORS = 1000;

/** An orphan just before its deletion. */
interface LastDefinition {
  /** The attributes for its <lrm_resource>. */
  readonly stop: Readonly<Record<string, string | null>>;
  /** The primitives of that time. */
  readonly contemporaries: ReadonlySet<string>;
  readonly prerequisites: Prerequisites;
}

/** By the id of the primitive. Undefined for one that the history does not reach back to. */
type LastDefinitions = Map<string, LastDefinition | undefined>;

/** Writes the three facts. Call before each plan, because a cleanup or the restart of a node erases them. */
export function describeOrphans(context: ControllerContext): void {
  const { working } = context.writer;
  const states = nodeStates(working)
    .map((state) => ({ state, orphans: orphansOn(working, state) }))
    .filter(
      ({ state, orphans }) => orphans.length > 0 || SUCCESSORS in state.attributes || START_ORDER in state.attributes,
    );
  const log = states.length === 0 ? undefined : context.config.storedLog?.();
  if (log === undefined) return;

  const ids = states.flatMap(({ orphans }) => orphans.map(({ attributes }) => baseId(attributes["id"] ?? "")));
  const last = lastDefinitions(ids, log, context);
  const edits = states.flatMap(({ state, orphans }) => [
    ...orphans.flatMap((orphan) => stopEdits(state, orphan, last)),
    ...successorEdits(state, last, context),
    ...orderEdits(state, orphans, last),
  ]);
  // Only for this view: the history may be gone in the next one.
  if (edits.length > 0) context.writer.writeForView(edits, undefined);
}

function stopEdits(state: Element, { attributes: present }: Element, last: LastDefinitions): CibEdit[] {
  const { id = "" } = present;
  const attributes = last.get(baseId(id))?.stop ?? {};
  if (Object.entries(attributes).every(([name, value]) => (present[name] ?? null) === value)) return [];

  const path = [...historyPath(state.attributes["id"] ?? ""), { name: "lrm_resource", id }];
  return [{ edit: "set", path, attributes }];
}

/**
 * Lists the possible successors of the orphans that the node leaves running or has failed to stop. Other orphans need
 * no list, because every start waits for their stop.
 */
function successorEdits(state: Element, last: LastDefinitions, context: ControllerContext): CibEdit[] {
  const cib = context.writer.working;
  const nodeId = state.attributes["id"] ?? "";
  // A remote node also leaves them running for reasons that only the plan knows, such as the maintenance of its owner.
  const mayLeaveAll = isDown(state) || remoteState(cib, nodeId) !== undefined;
  const left = mayLeaveAll ? activeResources(cib, nodeId) : unmanagedServices(cib, configurationOf(context), nodeId);
  const failed = historiesOf(state).filter(hasFailedToStop).map(idOf);
  const orphans = [...left, ...failed].filter((id) => !isConfigured(cib, id));
  const versions = [...new Set(orphans.flatMap((id) => last.get(baseId(id))?.contemporaries ?? []))];

  const configured = primitivesIn(configSection(cib, "resources")).map(idOf);
  const added = configured.filter((id) => versions.some((contemporaries) => !contemporaries.has(id)));
  return listEdits(state, SUCCESSORS, added.slice(0, MAX_SUCCESSORS).join(" "));
}

function orderEdits(state: Element, orphans: readonly Element[], last: LastDefinitions): CibEdit[] {
  const versions = new Set(
    orphans.filter(isActive).flatMap((orphan) => last.get(baseId(idOf(orphan)))?.prerequisites ?? []),
  );
  const services = historiesOf(state).filter(
    (history) => isActive(history) && history.attributes["class"] !== "stonith",
  );
  const list = versions.size > 0 && services.length > 1 ? startOrder(services, [...versions]).join(" ") : "";
  return listEdits(state, START_ORDER, list.length > CIB_LIMITS.attributeCharacters ? "" : list);
}

function listEdits(state: Element, name: string, list: string): CibEdit[] {
  if (list === (state.attributes[name] ?? "")) return [];
  return [{ edit: "set", path: nodeStatePath(idOf(state)), attributes: { [name]: list || null } }];
}

function hasFailedToStop({ children }: Element): boolean {
  return children.some((entry) => entry.attributes["operation"] === "stop" && recordedResult(entry) !== OCF.ok);
}

/**
 * For each <node_state> without orphans, the <resources> that it was checked against. Most stay the same between plans.
 */
const checked = new WeakMap<Element, Element | undefined>();

function orphansOn(cib: Element, state: Element): Element[] {
  const resources = configSection(cib, "resources");
  if (resources !== undefined && checked.get(state) === resources) return [];

  const orphans = historiesOf(state).filter(({ attributes }) => !isConfigured(cib, attributes["id"] ?? ""));
  if (orphans.length === 0) checked.set(state, resources);
  return orphans;
}

/** The definitions that were looked up already, by the stored CIB. */
const found = new WeakMap<Element, LastDefinitions>();

interface ReadContext {
  readonly config: Pick<ScheduleOptions, "md5Hex" | "timeZoneOffsetMinutes">;
  readonly epochMs: number;
}

/** The prerequisites in the last configurations that still had these deleted primitives. */
export function lastPrerequisites(ids: readonly string[], log: LogSnapshot, context: ReadContext): Prerequisites[] {
  const last = lastDefinitions(ids, log, context);
  return [...new Set(ids.flatMap((id) => last.get(id)?.prerequisites ?? []))];
}

/** Undoes the stored changes, newest first, until it has found each of these primitives. */
function lastDefinitions(ids: readonly string[], log: LogSnapshot, context: ReadContext): LastDefinitions {
  const known: LastDefinitions = found.get(log.cib) ?? new Map();
  found.set(log.cib, known);

  const wanted = new Set(ids.filter((id) => !known.has(id)));
  for (const id of wanted) known.set(id, undefined);

  const { md5Hex, timeZoneOffsetMinutes = 0 } = context.config;
  const options = { nowEpochSeconds: Math.floor(context.epochMs / 1000), md5Hex, timeZoneOffsetMinutes };
  let document: Element | undefined = log.cib;
  for (const change of log.history.toReversed()) {
    if (wanted.size === 0) break;

    const earlier: Element | undefined = reverted(document, change);
    if (earlier === undefined) break;
    document = earlier;
    if (![...wanted].some((id) => isConfigured(earlier, id))) continue;

    const cluster = readCluster(earlier, options);
    const { definitions } = cluster;
    const prerequisites = prerequisitesIn(cluster);
    const contemporaries = new Set(definitions.primitives.map(({ id }) => id));
    for (const primitive of definitions.primitives) {
      if (!wanted.delete(primitive.id)) continue;
      const { timeoutMs, meta } = operationOf(definitions, primitive, "stop", 0);
      const stop = { [ORPHAN_TIMEOUT]: `${timeoutMs}ms`, [ORPHAN_ON_FAIL]: meta.get("on-fail") ?? null };
      known.set(primitive.id, { stop, contemporaries, prerequisites });
    }
  }
  return known;
}
