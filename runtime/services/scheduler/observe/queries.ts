// Questions about the observed state that several stages ask.

import { flatMap } from "../../../kernel/objects.ts";
import { isTrue } from "../../../model/values/text.ts";
import type { Role } from "../define/definitions.ts";
import type { Distrust, Fact, Instance, Node, Observation } from "./state.ts";

export function factOn<Kind extends Fact>(instance: { readonly facts: readonly Kind[] }, node: Node): Kind | undefined {
  for (const fact of instance.facts) if (fact.node === node) return fact;
  return undefined;
}

/** Its highest role on any node. */
export function roleOf({ active }: Instance): Role {
  return active.some((fact) => fact.role === "Promoted") ? "Promoted" : (active[0]?.role ?? "Stopped");
}

export function isAnonymous({ service, primitive }: Pick<Instance, "service" | "primitive">): boolean {
  return service.pool?.unique === false && primitive.implicit === undefined;
}

export function requiresFencing({ primitive: { settings } }: Pick<Instance, "primitive">): boolean {
  return settings.requires === "fencing" || settings.requires === "unfencing";
}

/** The instances that share its history: all copies in an anonymous clone or bundle, or else itself. */
export function copiesOf(instance: Instance): readonly Instance[] {
  const { service, primitive } = instance;
  if (!isAnonymous(instance)) return [instance];
  return flatMap(service.rows, (row) => row.instances).filter((copy) => copy.primitive === primitive);
}

/** Its own fact on a node, or that of a copy. Without one, it has not been probed there. */
export function sharedFactOn(instance: Instance, node: Node): Fact | undefined {
  let fact = factOn(instance, node);
  if (fact === undefined) for (const copy of copiesOf(instance)) fact ??= factOn(copy, node);
  return fact;
}

/** Without quorum, a partition may fence only its own members. */
export function isFenceable({ definitions, canFence, quorate }: Observation, { presence }: Node): boolean {
  return canFence && (quorate || definitions.properties.noQuorumPolicy === "ignore" || presence !== "offline");
}

/** A member that is to be fenced, but works until then. So do its guests, in which resources can still be stopped. */
export function stillResponds(distrusted: ReadonlyMap<Node, Distrust>, node: Node): boolean {
  const reason = distrusted.get(node)?.kind;
  const isSentenced = reason === "failed-operation" || reason === "ticket-lost" || reason === "requested";
  return isSentenced && node.kind === "member" && node.presence === "online";
}

/** Whether or not that has any effect. */
export function hasStandbyAttribute({ state, attributes }: Node): boolean {
  return state !== undefined && isTrue(attributes.get("standby"));
}

/** Where fencing is enabled but impossible, no resource could be recovered safely, so none is touched. */
export function isHalted({ definitions, canFence }: Observation): boolean {
  return definitions.properties.fencingEnabled && !canFence;
}

/** no-quorum-policy=freeze is in force: what runs is kept and recovered, and nothing else starts or is promoted. */
export function isFrozenPartition({ quorate, definitions }: Observation): boolean {
  return !quorate && definitions.properties.noQuorumPolicy === "freeze";
}
