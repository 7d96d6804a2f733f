// crm_resource --list, --query-xml and --list-operations, in the formats of crm_mon.

import { outlineLines } from "../../compat/status/outline.ts";
import { agentOf } from "../../compat/status/resource-state.ts";
import { primitiveText, resourceItems, resourceSection } from "../../compat/status/resource-text.ts";
import { resourceElements, resourceListElements } from "../../compat/status/resource-xml.ts";
import { clockText, statusName } from "../../compat/status/results.ts";
import { shownId, viewOf } from "../../compat/status/view.ts";
import { formatXml } from "../../compat/xml.ts";
import { type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { historiesOf } from "../../model/status/history.ts";
import { mergeSort } from "../../services/scheduler/state/merge-sort.ts";
import type { HistoryOperation } from "../../services/scheduler/state/state.ts";
import { findNode, findResource, isClone } from "../../services/scheduler/state/tree.ts";
import { compareAge, readOperation } from "../../services/scheduler/unpack/history-order.ts";
import { readSnapshot } from "../mon/snapshot.ts";
import { cdata, type Handler, parentElement } from "./call.ts";
import { nodeStates } from "./fail-counts.ts";
import { requireInstance, unpack } from "./state.ts";

const INDENTED = { indent: "  " };

export const list: Handler = async (call) => {
  const cluster = (await readSnapshot(call.context)).cluster;
  const view = viewOf(cluster, { withNode: false });
  if (call.isXml) call.printElement(element("resources", {}, resourceListElements(view)));
  else call.printLines(outlineLines(resourceSection(view)));
  return "ok";
};

export const queryXml: Handler = async (call) => {
  const cluster = (await readSnapshot(call.context)).cluster;
  const resource = requireInstance(cluster, call.resourceId());
  const isRaw = call.options.last("query-xml", "query-xml-raw") === "query-xml-raw";
  const written = resourcePlaces(cluster.cib).get(resource.configId)?.element;
  // The merged form lacks the sets that refer to other resources.
  const isMerged = !isRaw && written?.attributes["template"] !== undefined;
  const config = isMerged ? resource.config : (written ?? resource.config);
  const isInstance = [resource.parent, resource.parent?.parent].some(isClone);
  const number = resource.id.slice(resource.id.lastIndexOf(":") + 1);
  const xml = formatXml(isInstance ? withInstanceNumber(config, number) : config, INDENTED);
  const view = viewOf(cluster, { inactive: false });
  // Pacemaker leaves out the header of a group or clone here.
  const items = resourceItems(view, resource).flatMap((item) => (typeof item === "string" ? [item] : item.items));
  if (call.isXml) {
    const state = resourceElements(view, resource).flatMap((one) => formatXml(one, INDENTED).trimEnd().split("\n"));
    call.printLines(parentElement("resource_config", {}, [...state, `<xml>${cdata(xml)}</xml>`]));
  } else call.printLines([...outlineLines(items), "Resource XML:", xml.trimEnd()]);
  return "ok";
};

function withInstanceNumber(config: Element, clone: string): Element {
  if (config.name !== "primitive" && config.name !== "group") return config;
  return mapChildren(withAttributes(config, { clone }), (child) => withInstanceNumber(child, clone));
}

/** The operations from the last start on; none after a stop. A probe, promotion or demotion can stand for the start. */
function sinceStart(sorted: readonly HistoryOperation[]): readonly HistoryOperation[] {
  const stop = sorted.findLastIndex(({ task, status }) => task === "stop" && status === 0);
  let found = -1;
  for (const [at, { task, result }] of sorted.entries()) {
    const lastStop = sorted.slice(0, at).findLastIndex((one) => one.task === "stop" && one.status === 0);
    if (task === "monitor" && (result === 0 || result === 8) && found <= lastStop) found = at;
  }
  const last = (...tasks: string[]) => sorted.findLastIndex(({ task }) => tasks.includes(task));
  const start = [last("start", "migrate_from"), last("promote", "demote"), found].find((at) => at >= 0) ?? -1;
  return start < stop ? [] : sorted.slice(Math.max(0, start));
}

export const operations: Handler = async (call) => {
  const { options, context } = call;
  const cib = await context.cib.read();
  const cluster = unpack(cib);
  const [id, name] = [options.get("resource"), call.node(cib)];
  if (id !== undefined) requireInstance(cluster, id);
  const isAll = options.last("list-operations", "list-all-operations") === "list-all-operations";
  const found = nodeStates(cluster.cib).flatMap((state) => {
    const node = findNode(cluster, state.attributes["uname"]);
    if (node === undefined || node.name !== (name ?? node.name)) return [];
    if (!node.online && !cluster.properties.fencingEnabled) return [];
    return historiesOf(state).flatMap(({ attributes: { id: owner = "" }, children }) => {
      if (owner !== (id ?? owner)) return [];
      const sorted = mergeSort(children.map(readOperation), compareAge);
      const resource = findResource(cluster, owner);
      return (isAll ? sorted : sinceStart(sorted)).map((operation) => ({
        resource,
        facts: factsOf(operation, node.name),
      }));
    });
  });
  const view = viewOf(cluster);
  if (call.isXml) {
    const elements = found.map(({ resource, facts: { changed, exec, ...facts } }) => {
      const owner = resource && { rsc: shownId(resource), agent: agentOf(resource) };
      return element("operation", { ...facts, ...owner, "last-rc-change": changed, "exec-time": exec });
    });
    if (elements.length > 0) call.printElement(element("operations", {}, elements));
    return "ok";
  }
  const lines = found.map(({ resource, facts: { op, node, call: number, rc, status, changed, exec } }) => {
    const owner = resource === undefined ? "Unknown resource" : primitiveText(view, resource, { node: undefined });
    const times = changed === undefined ? "" : `, last-rc-change='${changed}', exec=${exec}ms`;
    return `${owner}: ${op} (node=${node}, call=${number}, rc=${rc}${times}): ${status}`;
  });
  call.printLines(lines);
  return "ok";
};

function factsOf({ element: { attributes }, id, status = 0, changedAt }: HistoryOperation, node: string) {
  return {
    op: attributes["operation_key"] ?? id,
    node,
    call: attributes["call-id"],
    rc: attributes["rc-code"],
    status: statusName(status),
    changed: changedAt === undefined ? undefined : clockText(changedAt),
    exec: changedAt === undefined ? undefined : (attributes["exec-time"] ?? "0"),
  };
}
