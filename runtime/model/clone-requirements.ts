// Checks clones against their agents' requirements (`promotion`, `cloneMeta` and `exclusive` in the SDK).

import type { Exclusive } from "../../sdk/mod.ts";
import { type Configuration, cachedPerConfiguration } from "./cib/configuration.ts";
import { isPromotable, poolOf } from "./cib/pools.ts";
import { agentOf, type ConfiguredResource, isClone, primitivesOf, readResources } from "./cib/resources.ts";
import { traitsOf } from "./plugins/traits.ts";
import { parseBoolean } from "./values/text.ts";

/** The meta attributes that a clone of an agent needs. */
export type CloneMeta = Readonly<Record<string, string>>;

/** A primitive within a clone, directly or in a group. */
export interface Cloned {
  readonly clone: ConfiguredResource;
  readonly primitive: ConfiguredResource;
}

/** The cloned primitives with their clones, by the id of the primitive. */
export const clonedIn = cachedPerConfiguration((configuration): ReadonlyMap<string, Cloned> => {
  const clones = readResources(configuration, isClone);
  return new Map(
    clones.flatMap((clone) => primitivesOf(clone).map((primitive) => [primitive.id, { clone, primitive }])),
  );
});

function isSameValue(wanted: string, value: string | undefined): boolean {
  const truth = parseBoolean(wanted);
  // 1 and 0 also parse as booleans, but a required number is compared as a number.
  if (truth === undefined || /^\d+$/.test(wanted)) return value === wanted;
  return parseBoolean(value) === truth;
}

/** Describes the clone's missing meta attributes, with the command that sets them. */
export function cloneMetaProblem({ clone, primitive }: Cloned, needed: CloneMeta = {}): string | undefined {
  const missing = Object.entries(needed).filter(([name, value]) => !isSameValue(value, clone.meta.get(name)));
  if (missing.length === 0) return undefined;
  const pairs = missing.map(([name, value]) => `${name}=${value}`);
  const command = `systole resource update ${clone.id} ${pairs.map((pair) => `--meta ${pair}`).join(" ")}`;
  return `${clone.id} lacks ${pairs.join(" and ")}, which ${agentOf(primitive)} needs to work correctly. Run "${command}".`;
}

/** Describes each clone that lacks meta attributes which its agent needs. `needs` is keyed by CLASS:PROVIDER:TYPE. */
export function cloneMetaProblems(configuration: Configuration, needs: ReadonlyMap<string, CloneMeta>): string[] {
  if (needs.size === 0) return [];
  const cloned = [...clonedIn(configuration).values()];
  return [...new Set(cloned.flatMap((one) => cloneMetaProblem(one, needs.get(agentOf(one.primitive))) ?? []))];
}

/**
 * Whether a resource of an exclusive agent has none of its exceptions, on some node.
 * @param parameters with their defaults; one map for each node where rules make them differ
 */
export function isExclusive({ unless = {} }: Exclusive, parameters: readonly ReadonlyMap<string, string>[]): boolean {
  const isExcepted = (values: ReadonlyMap<string, string>): boolean =>
    Object.entries(unless).some(([name, allowed]) => allowed.some((one) => one === values.get(name)));
  return !parameters.every(isExcepted);
}

/**
 * The error if a clone could run several instances of an exclusive agent: one that must run on only one node at a time.
 * A clone without `clone-max` is refused even in a one-node cluster, since nodes can be added.
 */
export function exclusiveProblem(
  { clone, primitive }: Cloned,
  exclusive: Exclusive,
  parameters: readonly ReadonlyMap<string, string>[],
): string | undefined {
  const instances = poolOf(clone)?.size;
  if (instances === 0 || instances === 1) return undefined;
  if (!isExclusive(exclusive, parameters)) return undefined;
  const { reason, unless = {} } = exclusive;
  const conditions = Object.entries(unless)
    .map(([name, allowed]) => `${name}=${allowed.join("|")}`)
    .join(" or ");
  const otherwise = conditions === "" ? "" : ` It can be cloned only with ${conditions}.`;
  return `The clone ${clone.id} would run ${primitive.id} on several nodes at once: ${reason.replace(/\.$/, "")}. Run it without a clone.${otherwise}`;
}

/** The primitives in promotable clones and bundles, by id. */
export const promotablesIn = cachedPerConfiguration((configuration): ReadonlyMap<string, ConfiguredResource> => {
  const tops = readResources(configuration, (top) => isClone(top) || top.name === "bundle");
  const primitives = tops.filter(isPromotable).flatMap(primitivesOf);
  return new Map(primitives.map((primitive) => [primitive.id, primitive]));
});

/** Whether the agent of a primitive expects a primary (the trait `singlePrimary`), but the primitive is not promotable. */
export function isNeverPromoted(primitive: ConfiguredResource, configuration: Configuration): boolean {
  const { singlePrimary = false } = traitsOf(agentOf(primitive), configuration);
  return singlePrimary && !promotablesIn(configuration).has(primitive.id);
}

/** How many promoted instances the configuration asks for, in the clone or bundle around a resource. */
export function promotedMaxOf(resource: ConfiguredResource): number {
  return resource.parent === undefined ? (poolOf(resource)?.promotedMax ?? 0) : promotedMaxOf(resource.parent);
}

/** What is known about an agent besides its class. */
export type Abilities =
  /** The functions in a plugin's manifest. */
  | { readonly functions: readonly string[] }
  /** The actions in a script's metadata, and the operations that its resource configures. */
  | { readonly actions: readonly string[]; readonly operations: readonly string[] };

/** The problem if the agent of a primitive in a promotable clone or bundle is known to lack promotion. */
export function promotionProblem(id: string, agentClass: string, abilities?: Abilities): string | undefined {
  const because = (reason: string) =>
    `"${id}" cannot be promoted: ${reason}. Run it without promotion, or use another agent.`;
  if (agentClass !== "ocf") return because(`agents of the class ${agentClass} have no promote action`);
  if (abilities === undefined) return undefined;
  if ("functions" in abilities)
    return abilities.functions.includes("promotion.promote") ? undefined : because("its plugin has no promote action");

  // Some scripts can do more than their metadata lists. Not every tool has --force, but each can add an operation.
  const { actions, operations } = abilities;
  if (actions.length === 0 || [...actions, ...operations].includes("promote")) return undefined;
  return `${because("its agent's metadata has no promote action")} If the metadata is incomplete, add a promote operation to "${id}".`;
}

/** The promotion problems that the configuration alone shows, without the metadata of agents. */
export function promotionProblems(configuration: Configuration): string[] {
  return [...promotablesIn(configuration).values()].flatMap(
    ({ id, config }) => promotionProblem(id, config.attributes["class"] ?? "ocf") ?? [],
  );
}
