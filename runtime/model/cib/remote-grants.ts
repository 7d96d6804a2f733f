// The meta attribute `remote-grants`: the cluster properties, and the attributes of other nodes, that a resource's
// agent may write from a remote node. A grant is `property:NAME` or `attribute:NAME`.

import type { Element } from "../../kernel/cib/element.ts";
import { commandLine } from "../command-line.ts";
import { foreignAgent } from "../plugins/foreign-agents.ts";
import { topOf } from "../status/resources.ts";
import { isGrantable, splitGrants } from "../validate/options.ts";
import { cachedPerConfiguration, configurationAt } from "./configuration.ts";
import { lastWritten } from "./moment.ts";
import { isPromotable } from "./pools.ts";
import { propertiesOf } from "./properties.ts";
import { agentOf, type ConfiguredResource, readPrimitives } from "./resources.ts";

const REMOTE_GRANTS = "remote-grants";

const primitivesById = cachedPerConfiguration(
  (configuration) => new Map(readPrimitives(configuration).map((primitive) => [primitive.id, primitive])),
);

function primitiveOf(cib: Element, id: string): ConfiguredResource | undefined {
  return primitivesById(configurationAt(cib, lastWritten(cib))).get(id);
}

/**
 * The valid grants of a resource. Forbidden grants are dropped here too, because a stored configuration may have any value.
 */
export function grantsOf(cib: Element, id: string): string[] {
  return splitGrants(primitiveOf(cib, id)?.meta.get(REMOTE_GRANTS) ?? "").filter(isGrantable);
}

/** Whether the resource's agent, when it runs in a guest, addresses the node of the machine or container. */
export function targetsHost(cib: Element, id: string): boolean {
  return primitiveOf(cib, id)?.meta.get("container-attribute-target") === "host";
}

/**
 * The grants that a well-known agent needs for this resource, and the property in which it names the primary. A
 * resource that is not promotable needs none.
 */
export function knownWrites(cib: Element, id: string): { primaryProperty?: string; grants: string[] } {
  const primitive = primitiveOf(cib, id);
  if (primitive === undefined || !isPromotable(topOf(primitive))) return { grants: [] };

  const facts = foreignAgent(agentOf(primitive));
  const grants = (facts.peerAttributes ?? []).map((name) => `attribute:${name.replace("ID", id)}`);
  const primaryProperty = facts.primaryProperty?.replace("ID", id);
  if (primaryProperty === undefined) return { grants };
  return { primaryProperty, grants: [`property:${primaryProperty}`, ...grants] };
}

/** The primary that a value of the `primaryProperty` names. */
export function primaryIn(value: string | undefined): string | undefined {
  return value?.split("|")[0];
}

export function recordedPrimary(cib: Element, primaryProperty: string): string | undefined {
  return primaryIn(propertiesOf(cib, lastWritten(cib)).values.get(primaryProperty));
}

/**
 * The command that gives a resource the grants that it lacks, among `wanted` and those of `knownWrites`. Undefined if
 * it lacks none.
 */
export function grantCommand(cib: Element, id: string, wanted: readonly string[] = []): string | undefined {
  const present = grantsOf(cib, id);
  const missing = [...knownWrites(cib, id).grants, ...wanted].filter(
    (grant) => isGrantable(grant) && !present.includes(grant),
  );
  if (missing.length === 0) return undefined;

  const value = [...new Set([...present, ...missing])].join(",");
  return commandLine("resource", "update", id, "--meta", `${REMOTE_GRANTS}=${value}`);
}
