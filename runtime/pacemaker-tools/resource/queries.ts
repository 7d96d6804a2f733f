// crm_resource --list-raw, --locate and --why: which resources exist, where they run, and which settings stop them.

import { findNode, lockNodeOf, nodesOf } from "../../formats/status/conditions.ts";
import { recordedNodes } from "../../formats/status/history.ts";
import { isUnique, type Resource, runningOn, treeOf } from "../../formats/status/resources.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { allowsUnhealthyNodes, isUnmanagedBy, roleLimitOf } from "../../model/cib/resource-settings.ts";
import { addScores, INFINITY, parseScore } from "../../model/values/score.ts";
import { sameText } from "../../model/values/text.ts";
import type { Cluster, Node } from "../../services/scheduler/mod.ts";
import { readSnapshot } from "../mon/snapshot.ts";
import { parentElement, textElement } from "../output.ts";
import { failure, type Handler, resourceNotFound } from "./call.ts";
import { clusterOf, isPromoted, primitivesOf, requireResource } from "./state.ts";

export const listRaw: Handler = async (call) => {
  const { roots } = treeOf(clusterOf(await call.context.cib.read()));
  const ids = roots.flatMap(primitivesOf).map(({ id }) => id);
  if (ids.length === 0) {
    if (!call.isXml) call.context.printError("NO resources configured\n");
    throw failure("noSuchObject");
  }
  const items = ids.map((id) => textElement("item", { name: "resource" }, id));
  call.printLines(call.isXml ? parentElement("list", { name: "resource names", count: `${ids.length}` }, items) : ids);
};

/**
 * The instances that an id stands for. A clone's id names all of them, and so does the id that they share in the
 * history.
 */
function copiesNamed(cluster: Cluster, named: Resource, id: string): readonly Resource[] {
  if (named.definition.kind === "clone") return named.children;
  const isShared = named.id !== id && named.instance?.facts.some(({ historyId }) => historyId === id) === true;
  return isShared ? treeOf(cluster).all.filter(({ definition }) => definition === named.definition) : [named];
}

/** The nodes on which a resource runs. For a group or a bundle, they are in the order of the status section. */
function placesOf(cluster: Cluster, resource: Resource): Node[] {
  const nodes = nodesOf(resource);
  if (resource.instance !== undefined) return nodes;

  const recorded = recordedNodes(cluster);
  return nodes.sort((a, b) => recorded.indexOf(a) - recorded.indexOf(b));
}

export const locate: Handler = async (call) => {
  const id = call.resourceId();
  const { cluster } = await readSnapshot(call.context);
  const named = requireResource(cluster, id);
  // The instances of a unique clone are different services, so they must be named by their full ids.
  if (isUnique(named) && named.id !== id) throw resourceNotFound(id);
  const places = copiesNamed(cluster, named, id)
    .flatMap((copy) => placesOf(cluster, copy).map(({ name }) => ({ name, promoted: isPromoted(copy) })))
    .reverse();
  if (call.isXml) {
    const nodes = places.map(({ name, promoted }) => textElement("node", promoted ? { state: "promoted" } : {}, name));
    call.printLines(parentElement("nodes", { resource: id }, nodes));
  } else if (places.length === 0) call.context.printError(`resource ${id} is NOT running\n`);
  else if (call.options.has("quiet")) call.printLines(places.map(({ name }) => name));
  else call.printLines(places.map((on) => `resource ${id} is running on: ${on.name}${on.promoted ? " Promoted" : ""}`));
};

function isUnhealthy({ definitions: { properties } }: Cluster, { attributes }: Node): boolean {
  const scores = [...attributes].filter(([name]) => name.startsWith("#health"));
  return scores.reduce((sum, [, value]) => addScores(sum, parseScore(value, properties.colors) ?? 0), 0) <= -INFINITY;
}

/** The settings that keep a resource from running or from being promoted, as text and as XML. */
export function obstaclesOf(
  cluster: Cluster,
  resource: Resource,
  node: Node | undefined,
): { lines: string[]; check: Element } {
  const { meta } = resource.definition;
  const { id, pool } = resource.service;
  const lockNode = lockNodeOf(resource);
  const roleLimit = roleLimitOf(meta);
  const { healthStrategy } = cluster.definitions.properties;
  const needsHealthyNode = ["only-green", "migrate-on-red"].includes(healthStrategy) && !allowsUnhealthyNodes(meta);
  const unhealthy =
    needsHealthyNode &&
    (node === undefined ? cluster.nodes : [node]).every((candidate) => isUnhealthy(cluster, candidate));

  // Each row: the attribute in XML, whether the obstacle applies, and its text.
  const found = [
    ["remain_stopped", roleLimit === "Stopped", `Configuration specifies '${id}' should remain stopped`],
    [
      "promotable",
      pool?.promotable === true && roleLimit === "Unpromoted",
      `Configuration specifies '${id}' should not be promoted`,
    ],
    [
      "unmanaged",
      isUnmanagedBy(meta, "is-managed"),
      `Configuration prevents cluster from stopping or starting unmanaged '${id}'`,
    ],
    ["locked-to", lockNode !== undefined, `'${id}' is locked to node ${lockNode?.name} due to shutdown`],
    ["unhealthy", unhealthy, `'${id}' cannot run on unhealthy nodes due to node-health-strategy='${healthStrategy}'`],
  ] as const;

  const holding = found.filter(([, holds]) => holds);
  const shown = (name: string) => (name === "locked-to" ? lockNode?.name : `${name !== "promotable"}`);
  return {
    lines: holding.map(([, , text]) => text),
    check: element("check", { id, ...Object.fromEntries(holding.map(([name]) => [name, shown(name)])) }),
  };
}

export const why: Handler = async (call) => {
  const { cluster } = await readSnapshot(call.context);
  const id = call.options.get("resource");
  const named = id === undefined ? undefined : requireResource(cluster, id);
  const node = findNode(cluster, call.node(cluster.definitions.cib));
  const host = node?.name;
  const all = node === undefined ? treeOf(cluster).roots : runningOn(cluster, node);
  const found = (named === undefined ? all : [named]).map((resource) => ({
    id: resource.id,
    runs: nodesOf(resource).some(({ name }) => host === undefined || sameText(name, host)),
    ...obstaclesOf(cluster, resource, node),
  }));
  const where = host === undefined ? "" : ` on host ${host}`;
  const [first] = found;
  if (!call.isXml)
    call.printLines(
      found.flatMap((entry) => [`Resource ${entry.id} is ${entry.runs ? "" : "not "}running${where}`, ...entry.lines]),
    );
  else if (named !== undefined && first !== undefined) {
    const state =
      host === undefined ? { running: `${first.runs}` } : given({ running_on: first.runs ? host : undefined });
    call.printElement(element("reason", state, [first.check]));
  } else {
    const resources = found.map(({ id, runs, check }) =>
      element("resource", { id, running: `${runs}`, host }, [check]),
    );
    call.printElement(element("reason", {}, [element("resources", {}, resources)]));
  }
};
