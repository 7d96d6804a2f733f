// Explains an action that another one makes required or unrunnable: by ordering, colocation or membership.

import { given } from "../../../../kernel/objects.ts";
import { commandLine } from "../../../../model/command-line.ts";
import { isTrue } from "../../../../model/values/text.ts";
import { hasFlag } from "../../action/action.ts";
import { newestAction } from "../../action/find-actions.ts";
import type { Reason } from "../../result.ts";
import { type Action, type Cluster, Flag, Needs, type Node, type Resource, Role, Variant } from "../../state/state.ts";
import { currentNode, isClone, isGroup, topResource } from "../../state/tree.ts";
import { type Effect, layers, type Origin, partsOf, plainTask, primitiveAction } from "../action-notes.ts";
import { idText, propertyElement } from "../option-elements.ts";
import { nodeReason } from "../reason.ts";
import type { Recorder } from "../recorder.ts";
import { whyNowhere, whyUnmanaged } from "./unassigned.ts";

/** Maximum length of a chain of causes. */
const MAX_DEPTH = 6;

const CANNOT: Readonly<Record<string, string>> = {
  start: "cannot start",
  stop: "cannot stop",
  promote: "cannot be promoted",
  demote: "cannot be demoted",
  monitor: "cannot be probed",
};

const DOES: Readonly<Record<string, string>> = {
  promote: "is promoted",
  demote: "is demoted",
  stop: "stops",
  monitor: "is probed",
};

/** "starts on n1", "restarts", "moves to n2". */
function formatChange(resource: Resource, action: Action): string {
  const task = plainTask(action.task);
  const [current, assigned] = [currentNode(resource), resource.assigned];
  if (resource.variant !== Variant.Primitive || (task !== "start" && task !== "stop")) return DOES[task] ?? "starts";
  if (assigned === undefined || resource.nextRole === Role.Stopped) return "stops";
  if (current === undefined) return `starts on ${assigned.name}`;
  return current === assigned ? "restarts" : `moves to ${assigned.name}`;
}

/** Names the other resource and its relation: "db, on which it depends (order db-then-web),". */
function partner(recorder: Recorder, queried: Action, other: Resource, origin: Origin): string {
  const ids = origin.constraints.map((id) => `${recorder.actions.kindOf(id)} ${id}`).join(", ");
  if (ids !== "") return `${other.id}, on which it depends (${ids}),`;
  const mine = layers(queried.resource).slice(1);
  const group = layers(other)
    .slice(1)
    .find((part) => mine.includes(part));
  if (group?.variant === Variant.Group) {
    const before = group.children.findIndex((part) => part === other || part.children.includes(other));
    const own = queried.resource === undefined ? -1 : group.children.indexOf(queried.resource);
    return `${other.id}, which is ${before < own ? "before" : "after"} it in the group ${group.configId},`;
  }
  if (queried.resource?.launcher === other) return `${other.id}, in which it runs,`;
  if (group !== undefined) return `${other.id}, another part of ${group.id},`;
  const bundle = topResource(other);
  if (queried.resource !== undefined && topResource(queried.resource) === bundle)
    return `${other.id}, a part of ${bundle.id},`;
  return `${other.id}, which it needs,`;
}

/** A hint on how to keep a healthy resource from being restarted by another's start. */
function restartHint(queried: Action, other: Resource, from: Action): string {
  const own = queried.resource;
  if (own === undefined || own.activeNodes.length === 0 || plainTask(from.task) !== "start") return "";
  const mine = topResource(own);
  if (isClone(mine) && isClone(other) && mine !== other && !isTrue(mine.meta.get("interleave"))) {
    const command = commandLine("resource", "update", mine.configId, "--meta", "interleave=true");
    return ` (with interleave=true, each instance of ${mine.configId} waits only for the one on its own node: ${command})`;
  }
  const isNew = other.variant === Variant.Primitive && other.activeNodes.length === 0 && !other.failed;
  if (isNew && other.parent === own.parent && isGroup(own.parent))
    return " (as the last member it would restart nothing)";
  return "";
}

export function dependencyReason(
  cluster: Cluster,
  recorder: Recorder,
  action: Action,
  effect: Effect,
  causeOf: (action: Action) => Reason | undefined,
): Reason | undefined {
  const origin = recorder.actions.originOf(action, effect);
  if (origin === undefined) return undefined;
  const { from, colocated } = origin;
  const [constraint] = origin.constraints;
  const named = given({ constraint });
  if (from.resource === undefined) return fencingDependency(cluster, recorder, from, effect, causeOf);
  const impossible = effect === "impossible" || !hasFlag(from, Flag.Runnable);
  const deepest = primitiveAction(from, impossible ? "impossible" : "needed");
  const because = impossible ? whyUnrunnable(cluster, recorder, deepest) : causeOf(deepest);
  const other = from.resource;
  const task = plainTask(from.task);
  const cannot = CANNOT[task] ?? "cannot run";
  const text = colocated
    ? `it must be with ${other.id}, which ${cannot} (colocation ${constraint})`
    : `${partner(recorder, action, other, origin)} ${impossible ? cannot : formatChange(other, from)}${impossible ? "" : restartHint(action, other, from)}`;
  const code = colocated ? "colocation-blocked" : impossible ? "dependency-blocked" : "dependency";
  const list = because === undefined ? [] : Array.isArray(because) ? because : [because];
  return {
    code,
    text,
    resource: other.id,
    ...named,
    ...(list.length === 0 ? {} : { because: inner(other, deepest.resource, list) }),
  };
}

/** Prefixes reasons with the member's id if their "it" is a member of the named resource. */
function inner(named: Resource, part: Resource | undefined, reasons: readonly Reason[]): Reason[] {
  if (part === undefined || part === named) return [...reasons];
  return reasons.map((reason) => ({ ...reason, text: `${part.id}: ${reason.text}` }));
}

function fencingDependency(
  cluster: Cluster,
  recorder: Recorder,
  from: Action,
  effect: Effect,
  causeOf: (action: Action) => Reason | undefined,
): Reason {
  const name = from.node?.name ?? "a node";
  const about = { node: name };
  if (from.task === "do_shutdown") return { code: "shutdown-requested", text: `${name} leaves the cluster`, ...about };
  if (effect === "impossible" || !hasFlag(from, Flag.Runnable)) {
    return {
      code: "fencing-impossible",
      text: `${name} cannot be fenced`,
      ...about,
      because: whyUnrunnable(cluster, recorder, from),
    };
  }
  const cause = causeOf(from);
  return {
    code: "fencing",
    text: `${name} is fenced or unfenced before`,
    ...about,
    ...(cause === undefined ? {} : { because: [cause] }),
  };
}

/** Why a required action is unrunnable. Never empty. */
export function whyUnrunnable(cluster: Cluster, recorder: Recorder, action: Action, depth = 0): Reason[] {
  const known = recorder.impossible.get(action);
  if (known !== undefined) return known;
  // Breaks cycles.
  recorder.impossible.set(action, [{ code: "circular", text: "each waits for the other" }]);
  const found = findImpossible(cluster, recorder, action, depth);
  recorder.impossible.set(action, found);
  return found;
}

function findImpossible(cluster: Cluster, recorder: Recorder, action: Action, depth: number): Reason[] {
  const { resource, node } = action;
  const task = plainTask(action.task);
  if (resource === undefined) return [fencingImpossible(cluster, node)];
  const top = topResource(resource);
  if (task === "promote" && top.bundle === undefined && !top.promotable) return [notPromotable(top)];
  if (resource.variant !== Variant.Primitive) {
    return partsBlocked(cluster, recorder, resource);
  }
  if (task === "stop" || task === "demote") {
    const frozen = resource.managed ? [] : whyUnmanaged(cluster, resource);
    if (frozen.length > 0) return frozen;
  } else if (resource.assigned === undefined || resource.nextRole === Role.Stopped) {
    return whyNowhere(cluster, recorder, resource);
  }
  const unusable = node === undefined ? undefined : nodeReason(cluster, node);
  if (unusable !== undefined) return [unusable];
  if (lacksQuorum(cluster) && action.needs !== Needs.Nothing && /quorum/.test(action.reason ?? ""))
    return [noQuorum(cluster)];
  const other =
    depth < MAX_DEPTH
      ? dependencyReason(cluster, recorder, action, "impossible", (from) => {
          const [first] = whyUnrunnable(cluster, recorder, from, depth + 1);
          return first;
        })
      : undefined;
  if (other !== undefined) return [other];
  if (lacksQuorum(cluster)) return [noQuorum(cluster)];
  const frozen = resource.managed ? [] : whyUnmanaged(cluster, resource);
  if (frozen.length > 0) return frozen;
  const probe = recorder.actions.blockers(action).find((from) => from.task === "monitor" && from.resource === resource);
  if (probe?.node !== undefined) {
    const { name } = probe.node;
    const because = nodeReason(cluster, probe.node);
    const text = `it may run on ${name} already, and cannot be probed there now`;
    return [{ code: "probe-impossible", text, node: name, ...(because === undefined ? {} : { because: [because] }) }];
  }
  const stop = resource.activeNodes.map((where) => stopOn(resource, where.index)).find((one) => one !== undefined);
  if (task === "start" && stop !== undefined && !hasFlag(stop, Flag.Runnable) && depth < MAX_DEPTH) {
    const because = whyUnrunnable(cluster, recorder, stop, depth + 1);
    return [{ code: "stop-impossible", text: `it cannot be stopped on ${stop.node?.name}`, because }];
  }
  const start = newestAction(resource, "start", node);
  if (task === "promote" && start !== undefined && !hasFlag(start, Flag.Runnable) && depth < MAX_DEPTH) {
    return whyUnrunnable(cluster, recorder, start, depth + 1);
  }
  const where = node === undefined ? "" : ` on ${node.name}`;
  const text = `its ${task} is not possible${where}`;
  return [{ code: "not-runnable", text, resource: resource.id, ...given({ node: node?.name }) }];
}

function notPromotable(resource: Resource): Reason {
  const id = resource.configId;
  const remedy = isClone(resource)
    ? `Set promotable=true: ${commandLine("resource", "update", id, "--meta", "promotable=true")}`
    : `Make it a promotable clone: ${commandLine("resource", "promotable", id)}`;
  return { code: "not-promotable", text: `${id} is not promotable. ${remedy}`, resource: id, option: "promotable" };
}

/** No member has this action, so the reasons are those that keep the members from running. */
function partsBlocked(cluster: Cluster, recorder: Recorder, resource: Resource): Reason[] {
  let part = resource;
  for (let next = partsOf(part)[0]; next !== undefined; next = partsOf(part)[0]) part = next;
  return whyNowhere(cluster, recorder, part).map((reason) => ({ ...reason, text: `${part.id}: ${reason.text}` }));
}

function stopOn(resource: Resource, index: number): Action | undefined {
  return resource.actions.find((one) => one.task === "stop" && one.node?.index === index);
}

export function lacksQuorum({ quorate, properties }: Cluster): boolean {
  return !quorate && properties.noQuorumPolicy !== "ignore";
}

export function noQuorum(cluster: Cluster): Reason {
  const id = propertyElement(cluster, "no-quorum-policy");
  const text = `this partition has no quorum (no-quorum-policy ${cluster.properties.noQuorumPolicy})${idText(id)}`;
  return { code: "no-quorum", text, option: "no-quorum-policy", ...given({ element: id }) };
}

export function fencingImpossible(cluster: Cluster, node: Node | undefined): Reason {
  const { fencingEnabled } = cluster.properties;
  const id = propertyElement(cluster, "fencing-enabled");
  const about = { option: "fencing-enabled", ...given({ element: id }) };
  if (!fencingEnabled) return { code: "fencing-disabled", text: `fencing is disabled${idText(id)}`, ...about };
  if (!cluster.haveFencing) return { code: "no-fence-device", text: "there is no fence device", ...about };
  if (lacksQuorum(cluster)) return noQuorum(cluster);
  const text = "no resource is managed, so nothing would be recovered";
  return { code: "nothing-managed", text, ...given({ node: node?.name }) };
}
