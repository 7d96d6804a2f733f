// crm_resource --list, --query-xml and --list-operations, in the formats of crm_mon.

import { agentText, isOnline } from "../../formats/status/conditions.ts";
import { recordedNodes } from "../../formats/status/history.ts";
import { type Item, outlineLines } from "../../formats/status/outline.ts";
import { primitiveText } from "../../formats/status/primitive-text.ts";
import { resourceItems, resourceSection } from "../../formats/status/resource-text.ts";
import { resourceElements, resourceListElements } from "../../formats/status/resource-xml.ts";
import { findResource, type Resource, shownId, treeOf } from "../../formats/status/resources.ts";
import { clockText, statusName } from "../../formats/status/results.ts";
import { viewOf } from "../../formats/status/view.ts";
import { type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { type Entry, entriesOf, historiesOf, STATUS } from "../../model/history/entries.ts";
import type { Cluster } from "../../services/scheduler/mod.ts";
import { readSnapshot } from "../mon/snapshot.ts";
import { cdata, indentedXml, parentElement } from "../output.ts";
import type { Handler } from "./call.ts";
import { clusterOf, requireResource } from "./state.ts";

export const list: Handler = async (call) => {
  const cluster = (await readSnapshot(call.context)).cluster;
  const view = viewOf(cluster, { withNode: false });
  if (call.isXml) call.printElement(element("resources", {}, resourceListElements(view)));
  else call.printLines(outlineLines(resourceSection(view)));
};

export const queryXml: Handler = async (call) => {
  const cluster = (await readSnapshot(call.context)).cluster;
  const resource = requireResource(cluster, call.resourceId());
  const isRaw = call.options.last("query-xml", "query-xml-raw") === "query-xml-raw";
  const written = resourcePlaces(cluster.definitions.cib).get(resource.definition.id)?.element;
  // Show the merged form only for a resource with a template, because it lacks the sets that refer to other resources.
  const isMerged = !isRaw && written?.attributes["template"] !== undefined;
  const config = isMerged ? resource.definition.element : (written ?? resource.definition.element);
  const isInstance = resource.id !== resource.definition.id;
  const number = resource.id.slice(resource.id.lastIndexOf(":") + 1);
  const xml = indentedXml(isInstance ? withInstanceNumber(config, number) : config);
  const view = viewOf(cluster, { inactive: false });
  const items = withoutHeaders(resourceItems(view, resource));
  if (call.isXml) {
    const state = resourceElements(view, resource).flatMap((part) => indentedXml(part).trimEnd().split("\n"));
    call.printLines(parentElement("resource_config", {}, [...state, `<xml>${cdata(xml)}</xml>`]));
  } else call.printLines([...items, "Resource XML:", xml.trimEnd()]);
};

/** Pacemaker leaves out the headers of groups and clones here. */
function withoutHeaders(items: readonly Item[]): string[] {
  return items.flatMap((item) => (typeof item === "string" ? [item] : withoutHeaders(item.items)));
}

function withInstanceNumber(config: Element, clone: string): Element {
  if (config.name !== "primitive" && config.name !== "group") return config;
  return mapChildren(withAttributes(config, { clone }), (child) => withInstanceNumber(child, clone));
}

/** The operations since the resource last became active; none if it is stopped. */
function sinceStart(entries: readonly Entry[]): readonly Entry[] {
  const lastStop = entries.findLastIndex(({ operation, status }) => operation === "stop" && status === STATUS.done);
  const since = entries.slice(lastStop + 1);
  const last = (...names: string[]) => since.findLastIndex(({ operation }) => names.includes(operation));
  const found = since.findIndex(
    ({ operation, result }) => operation === "monitor" && (result === OCF.ok || result === OCF.promoted),
  );

  const start = [last("start", "migrate_from"), last("promote", "demote"), found].find((at) => at >= 0);
  if (start === undefined) return lastStop < 0 ? entries : [];
  return since.slice(start);
}

/** The resource with which an operation history is shown. For an anonymous clone, that is its first instance. */
function ownerOf(cluster: Cluster, history: Element): Resource | undefined {
  const { id = "" } = history.attributes;
  const first = baseId(id) === id ? findResource(cluster, id) : undefined;
  return first ?? treeOf(cluster).subjects.get(history)?.resource ?? findResource(cluster, baseId(id));
}

export const operations: Handler = async (call) => {
  const { options, context } = call;
  const cib = await context.cib.read();
  const cluster = clusterOf(cib);
  const id = options.get("resource");
  const name = call.node(cib);
  if (id !== undefined) requireResource(cluster, id);
  const isAll = options.last("list-operations", "list-all-operations") === "list-all-operations";

  const found = recordedNodes(cluster).flatMap((node) => {
    if (node.name !== (name ?? node.name)) return [];
    if (!isOnline(node) && !cluster.definitions.properties.fencingEnabled) return [];
    return historiesOf(node.state).flatMap((history) => {
      if (id !== undefined && history.attributes["id"] !== id) return [];
      const entries = entriesOf(history);
      const resource = ownerOf(cluster, history);
      return (isAll ? entries : sinceStart(entries)).map((entry) => ({ resource, facts: factsOf(entry, node.name) }));
    });
  });

  const view = viewOf(cluster);
  if (call.isXml) {
    const elements = found.map(({ resource, facts: { changed, exec, ...facts } }) => {
      const owner = resource?.instance && { rsc: shownId(resource), agent: agentText(resource.instance.primitive) };
      return element("operation", { ...facts, ...owner, "last-rc-change": changed, "exec-time": exec });
    });
    if (elements.length > 0) call.printElement(element("operations", {}, elements));
    return;
  }

  const lines = found.map(({ resource, facts: { op, node, call: number, rc, status, changed, exec } }) => {
    const owner = resource === undefined ? "Unknown resource" : primitiveText(view, resource, { node: undefined });
    const times = changed === undefined ? "" : `, last-rc-change='${changed}', exec=${exec}ms`;
    return `${owner}: ${op} (node=${node}, call=${number}, rc=${rc}${times}): ${status}`;
  });
  call.printLines(lines);
};

function factsOf({ element: { attributes }, status, epochSeconds }: Entry, node: string) {
  return {
    op: attributes["operation_key"] ?? attributes["id"],
    node,
    call: attributes["call-id"],
    rc: attributes["rc-code"],
    status: statusName(status),
    changed: epochSeconds === 0 ? undefined : clockText(epochSeconds),
    exec: epochSeconds === 0 ? undefined : (attributes["exec-time"] ?? "0"),
  };
}
