// Assembles the sections of crm_mon's output.

import { attributeElements, attributeSection } from "../../formats/status/attributes.ts";
import { findNode } from "../../formats/status/conditions.ts";
import { banElements, banSection, ticketElements, ticketSection } from "../../formats/status/constraints.ts";
import { failureElements, failureSection } from "../../formats/status/failures.ts";
import { historyElements, historySection } from "../../formats/status/history.ts";
import { nodeSection, nodesElement } from "../../formats/status/nodes.ts";
import { type List, listOf, outlineLines } from "../../formats/status/outline.ts";
import { resourceSection } from "../../formats/status/resource-text.ts";
import { parentOf, resourceListElements } from "../../formats/status/resource-xml.ts";
import { findResource, shownId } from "../../formats/status/resources.ts";
import { managementWarning, summaryElements, summarySection } from "../../formats/status/summary.ts";
import { listedResources, showsNode, type View, viewOf } from "../../formats/status/view.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import { tagsOf } from "../../model/edits/tag.ts";
import { asLines, escapeControls } from "../../model/one-line.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import type { Cluster } from "../../services/scheduler/mod.ts";
import { describeEvent, eventElement, summarizeEvent } from "../fencing/events.ts";
import { FENCING, isXml, type MonOptions, type Section, type Selection } from "./options.ts";
import type { Snapshot } from "./snapshot.ts";

/** The nodes that --node selects, by name or by tag; undefined for all nodes. */
function nodesNamed(cluster: Cluster, name: string | undefined): Set<string> | undefined {
  if (name === undefined || name === "*") return undefined;
  const node = findNode(cluster, name);
  // A tag refers to a node by its id.
  const tagged = tagsOf(cluster.definitions.cib)
    .get(name)
    ?.map((id) => cluster.nodes.find((other) => other.id === id)?.name ?? id);
  return new Set((node === undefined ? (tagged ?? []) : [node.name]).map((nodeName) => nodeName.toLowerCase()));
}

/** The resources that --resource selects, by id or by tag; undefined for all resources. */
function resourcesNamed(cluster: Cluster, id: string | undefined): Set<string> | undefined {
  if (id === undefined || id === "*") return undefined;
  const resource = findResource(cluster, id);
  if (resource === undefined) return new Set(tagsOf(cluster.definitions.cib).get(id));
  return new Set([id.includes(":") ? resource.id : shownId(resource)]);
}

function viewFor({ cluster, visibleAttributes }: Snapshot, options: MonOptions, { sections }: Selection): View {
  return viewOf(cluster, {
    inactive: options.has("inactive") || isXml(options),
    detail: options.has("show-detail"),
    brief: options.has("brief"),
    byNode: options.has("group-by-node"),
    lostTickets: sections.has("bans") || sections.has("tickets"),
    visibleAttributes,
    nodes: nodesNamed(cluster, options.get("node")),
    resources: resourcesNamed(cluster, options.get("resource")),
  });
}

/** Returns a function that builds a part of the output only if one of the named sections is selected. */
function ifSelected({ sections }: Selection) {
  return <Part>(names: readonly Section[], build: () => Part[]): Part[] =>
    names.some((name) => sections.has(name)) ? build() : [];
}

export function reportText(snapshot: Snapshot, options: MonOptions, selection: Selection): string {
  const view = viewFor(snapshot, options, selection);
  const { sections, banPrefix } = selection;
  const selected = ifSelected(selection);
  const history = { operations: sections.has("operations"), timing: options.has("timing-details") };

  const summary = [
    ...outlineLines(summarySection(view, sections, snapshot.provenance)),
    ...selected(["maint-mode"], () => managementWarning(view.cluster)),
  ];
  const fencing = fenceSections(view, snapshot.fenceEvents, selection);
  const lists = [
    ...selected(["nodes"], () => nodeSection(view)),
    ...selected(["resources"], () => resourceSection(view)),
    ...selected(["attributes"], () => attributeSection(view)),
    ...selected(["operations", "failcounts"], () => historySection(view, history)),
    ...selected(["failures"], () => failureSection(view)),
    ...fencing.failed,
    ...selected(["tickets"], () => ticketSection(view)),
    ...selected(["bans"], () => banSection(view, banPrefix)),
    ...fencing.others,
  ];

  return [summary, ...lists.map((list) => outlineLines([list]))]
    .filter((lines) => lines.length > 0)
    .map((lines) => escapeControls(asLines(lines)))
    .join("\n");
}

export function reportElements(snapshot: Snapshot, options: MonOptions, selection: Selection): Element[] {
  const view = viewFor(snapshot, options, selection);
  const { sections, banPrefix } = selection;
  const selected = ifSelected(selection);
  const history = { operations: sections.has("operations"), timing: true };
  const summary = summaryElements(view, sections, snapshot.provenance);
  const hasResources = listedResources(view).length > 0;
  return [
    ...summary,
    ...selected(["nodes"], () => [nodesElement(view)]),
    ...selected(["resources"], () => (hasResources ? [element("resources", {}, resourceListElements(view))] : [])),
    ...selected(["attributes"], () => attributeElements(view)),
    ...selected(["operations", "failcounts"], () => historyElements(view, history)),
    ...selected(["failures"], () => failureElements(view)),
    ...fenceElements(view, snapshot.fenceEvents, selection),
    ...selected(["tickets"], () => ticketElements(view)),
    ...selected(["bans"], () => banElements(view, banPrefix)),
  ];
}

function shownEvents(view: View, events: readonly FenceRecord[], { isFenceHistoryReduced }: Selection): FenceRecord[] {
  const kindOf = ({ target, action, state }: FenceRecord): string => `${target} ${action} ${state}`;
  const isLast = (event: FenceRecord): boolean =>
    events.find((candidate) => kindOf(candidate) === kindOf(event)) === event;
  return events.filter((event) => showsNode(view, { name: event.target }) && (!isFenceHistoryReduced || isLast(event)));
}

const isComplete = ({ sections }: Selection): boolean => FENCING.every((section) => sections.has(section));

/** The fence history in two parts, because tickets and bans are printed between them. `events` is newest first. */
function fenceSections(
  view: View,
  events: readonly FenceRecord[],
  selection: Selection,
): { readonly failed: List[]; readonly others: List[] } {
  const { sections } = selection;
  const shown = shownEvents(view, events, selection);
  const format = view.detail ? describeEvent : summarizeEvent;
  const textOf = (event: FenceRecord): string => format(event, isComplete(selection) ? events : undefined);
  const section = (header: string, ...states: FenceRecord["state"][]): List[] =>
    listOf(header, shown.filter(({ state }) => states.includes(state)).map(textOf));
  const pending = sections.has("fencing-pending") ? section("Pending Fencing Actions", "pending") : [];
  return {
    failed: sections.has("fencing-failed") ? section("Failed Fencing Actions", "failed") : [],
    others: sections.has("fencing-succeeded") ? section("Fencing History", "pending", "done") : pending,
  };
}

function fenceElements(view: View, events: readonly FenceRecord[], selection: Selection): Element[] {
  const shown = isComplete(selection) ? shownEvents(view, events, selection) : [];
  return parentOf("fence_history", {}, shown.map(eventElement));
}
