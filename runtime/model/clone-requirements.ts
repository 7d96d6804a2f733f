// Checks clones against their agents' requirements (`cloneMeta` and `exclusive` in the SDK).

import type { Exclusive } from "../../sdk/mod.ts";
import { childNamed } from "../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "./cib/configuration.ts";
import { agentOf, type ConfiguredResource, isClone, primitivesOf, readResource } from "./cib/resources.ts";
import { parseScore } from "./values/score.ts";
import { parseBoolean } from "./values/text.ts";

/** The meta attributes that a clone of an agent needs. */
export type CloneMeta = Readonly<Record<string, string>>;

/** A primitive within a clone, directly or in a group. */
export interface Cloned {
  readonly clone: ConfiguredResource;
  readonly primitive: ConfiguredResource;
}

/** By the id of the primitive. */
export const clonedIn = cachedPerConfiguration((configuration): ReadonlyMap<string, Cloned> => {
  const written = (childNamed(configuration.element, "resources")?.children ?? []).filter(isClone);
  const clones = written.map((element) => readResource(configuration, element));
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

/** `needs` is keyed by CLASS:PROVIDER:TYPE. */
export function cloneMetaProblems(configuration: Configuration, needs: ReadonlyMap<string, CloneMeta>): string[] {
  if (needs.size === 0) return [];
  const cloned = [...clonedIn(configuration).values()];
  return [...new Set(cloned.flatMap((one) => cloneMetaProblem(one, needs.get(agentOf(one.primitive))) ?? []))];
}

/**
 * The error if an exclusive agent could run as several instances. Without `clone-max` that includes a one-node cluster,
 * since nodes can be added.
 * @param parameters with their defaults; one map for each node where rules make them differ
 */
export function exclusiveProblem(
  { clone, primitive }: Cloned,
  { reason, unless = {} }: Exclusive,
  parameters: readonly ReadonlyMap<string, string>[],
): string | undefined {
  const instances = parseScore(clone.meta.get("clone-max") ?? "");
  if (instances === 0 || instances === 1) return undefined;
  const exceptions = Object.entries(unless);
  const isExcepted = (values: ReadonlyMap<string, string>): boolean =>
    exceptions.some(([name, allowed]) => allowed.some((one) => one === values.get(name)));
  if (parameters.every(isExcepted)) return undefined;
  const conditions = exceptions.map(([name, allowed]) => `${name}=${allowed.join("|")}`).join(" or ");
  const otherwise = conditions === "" ? "" : ` It can be cloned only with ${conditions}.`;
  return `The clone ${clone.id} would run ${primitive.id} on several nodes at once: ${reason.replace(/\.$/, "")}. Run it without a clone.${otherwise}`;
}
