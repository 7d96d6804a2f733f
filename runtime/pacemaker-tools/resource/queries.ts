// crm_resource: which resources there are, where they run, and the settings that hold them.

import { type Element, element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { addScores, INFINITY, parseScore } from "../../model/values/score.ts";
import { isTrue, sameText } from "../../model/values/text.ts";
import { type Cluster, type Node, type Resource, Variant } from "../../services/scheduler/state/state.ts";
import { findNode, topResource } from "../../services/scheduler/state/tree.ts";
import { readSnapshot } from "../mon/snapshot.ts";
import { failure, type Handler, parentElement, resourceNotFound, textElement } from "./call.ts";
import { isPromoted, nodesOf, primitivesOf, requireInstance, unpack } from "./state.ts";

export const listRaw: Handler = async (call) => {
  const ids = unpack(await call.context.cib.read())
    .resources.flatMap(primitivesOf)
    .map(({ id }) => id);
  if (ids.length === 0) {
    if (!call.isXml) call.context.printError("NO resources configured\n");
    throw failure("noSuchObject");
  }
  const items = ids.map((id) => textElement("item", { name: "resource" }, id));
  call.printLines(call.isXml ? parentElement("list", { name: "resource names", count: `${ids.length}` }, items) : ids);
  return "ok";
};

export const locate: Handler = async (call) => {
  const id = call.resourceId();
  const named = requireInstance((await readSnapshot(call.context)).cluster, id);
  // The instances of a unique clone are different services.
  if (named.unique && named.id !== id && named.historyId !== id) throw resourceNotFound(id);
  const top = topResource(named);
  const isWholeClone = top.variant === Variant.Clone && named.id !== id && !named.unique && named.historyId === id;
  const whole = isWholeClone ? top : named;
  const places = (whole.variant === Variant.Clone ? whole.children : [whole])
    .flatMap((one) => nodesOf(one).map(({ name }) => ({ name, promoted: isPromoted(one) })))
    .reverse();
  if (call.isXml) {
    const nodes = places.map(({ name, promoted }) => textElement("node", promoted ? { state: "promoted" } : {}, name));
    call.printLines(parentElement("nodes", { resource: id }, nodes));
  } else if (places.length === 0) call.context.printError(`resource ${id} is NOT running\n`);
  else if (call.options.has("quiet")) call.printLines(places.map(({ name }) => name));
  else call.printLines(places.map((on) => `resource ${id} is running on: ${on.name}${on.promoted ? " Promoted" : ""}`));
  return "ok";
};

function isUnhealthy({ properties }: Cluster, { attributes }: Node): boolean {
  const scores = [...attributes].filter(([name]) => name.startsWith("#health"));
  return scores.reduce((sum, [, value]) => addScores(sum, parseScore(value, properties.colors) ?? 0), 0) <= -INFINITY;
}

/** The settings that keep a resource from running or from being promoted, as text and as XML. */
export function obstaclesOf(resource: Resource, node: Node | undefined): { lines: string[]; check: Element } {
  const { cluster, meta, lockNode } = resource;
  const { id, promotable } = topResource(resource);
  const role = meta.get("target-role")?.toLowerCase() ?? "";
  const { healthStrategy } = cluster.properties;
  const minds = ["only-green", "migrate-on-red"].includes(healthStrategy) && !isTrue(meta.get("allow-unhealthy-nodes"));
  const unhealthy = minds && (node === undefined ? cluster.nodes : [node]).every((one) => isUnhealthy(cluster, one));
  const found = [
    ["remain_stopped", role === "stopped", `Configuration specifies '${id}' should remain stopped`],
    [
      "promotable",
      promotable && /^(unpromoted|slave)$/.test(role),
      `Configuration specifies '${id}' should not be promoted`,
    ],
    [
      "unmanaged",
      !isTrue(meta.get("is-managed") ?? "true"),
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
  const named = id === undefined ? undefined : requireInstance(cluster, id);
  const node = findNode(cluster, call.node(cluster.cib));
  const host = node?.name;
  const found = (named === undefined ? (node?.running ?? cluster.resources) : [named]).map((resource) => ({
    id: resource.id,
    runs: nodesOf(resource).some(({ name }) => host === undefined || sameText(name, host)),
    ...obstaclesOf(resource, node),
  }));
  const where = host === undefined ? "" : ` on host ${host}`;
  const [first] = found;
  if (!call.isXml)
    call.printLines(
      found.flatMap((one) => [`Resource ${one.id} is ${one.runs ? "" : "not "}running${where}`, ...one.lines]),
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
  return "ok";
};
