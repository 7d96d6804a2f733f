// A resource's settings, from its meta attributes and the cluster's properties. The attributes that other code reads too
// are interpreted in model/cib/resource-settings.ts and model/cib/pools.ts.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Pool } from "../../../model/cib/pools.ts";
import {
  allowsUnhealthyNodes,
  failureTimeoutMsOf,
  isManaged,
  isUnmanagedBy,
  migrationThresholdOf,
  roleLimitOf,
} from "../../../model/cib/resource-settings.ts";
import { agentOf, type ConfiguredResource, primitivesOf } from "../../../model/cib/resources.ts";
import { traitsOf } from "../../../model/plugins/traits.ts";
import { FOLLOW_CARRIER } from "../../../model/records/carrier.ts";
import { strayCopyNode } from "../../../model/records/patch-turn.ts";
import { parseScore } from "../../../model/values/score.ts";
import { isTrue, parseBoolean } from "../../../model/values/text.ts";
import type { Environment, Settings, Values } from "./definitions.ts";

/** What the defaults depend on. */
export interface Traits {
  /** It is, or is inside, a clone or a bundle's content. */
  readonly cloned?: boolean | undefined;
  readonly promotable?: boolean | undefined;
  readonly isFenceDevice?: boolean;
  /** It connects to a remote node that is no guest. */
  readonly isRemote?: boolean;
}

const MULTIPLE_ACTIVE = ["stop_start", "stop_only", "block", "stop_unexpected"] as const;
const REQUIREMENTS = ["nothing", "quorum", "fencing", "unfencing"] as const;

/** The choice that a text names, in any case. */
export function choiceOf<T extends string>(choices: readonly T[], text: string | undefined): T | undefined {
  if (text === undefined) return undefined;
  const wanted = text.toLowerCase();
  return choices.find((choice) => choice === wanted);
}

export function settingsOf(environment: Environment, meta: Values, traits: Traits): Settings {
  const score = (name: string): number | undefined => {
    const text = meta.get(name);
    return text === undefined ? undefined : parseScore(text, environment.properties.colors);
  };
  const maintenance = environment.properties.maintenance || isUnmanagedBy(meta, "maintenance");
  const roleLimit = roleLimitOf(meta);

  return {
    managed: !maintenance && isManaged(meta),
    maintenance,
    roleLimit: roleLimit === "Stopped" || traits.promotable === true ? roleLimit : undefined,
    priority: score("priority") ?? 0,
    stickiness: score("resource-stickiness") ?? (traits.cloned === true ? 1 : 0),
    migrationThreshold: migrationThresholdOf(meta, environment.properties.colors),
    avoidsCrashLoops: !meta.has("migration-threshold"),
    followsCarrier: isTrue(meta.get(FOLLOW_CARRIER)),
    failureTimeoutMs: failureTimeoutMsOf(meta),
    multipleActive: multipleActiveOf(environment, meta),
    requires: requirementOf(environment, meta, traits),
    allowMigrate: parseBoolean(meta.get("allow-migrate")) ?? traits.isRemote === true,
    critical: parseBoolean(meta.get("critical")) ?? true,
    allowUnhealthyNodes: allowsUnhealthyNodes(meta),
  };
}

/**
 * The multiple-active policy in effect. In the unfenced mode it is always stop_unexpected: two instances are the normal
 * result of a partition, and one of them must keep serving. That is also the default while a node is being patched
 * (`strayCopyNode`), because a package may start a second copy there.
 */
function multipleActiveOf({ properties }: Environment, meta: Values): Settings["multipleActive"] {
  if (properties.unfenced) return "stop_unexpected";
  const byDefault = strayCopyNode(properties.values) === undefined ? "stop_start" : "stop_unexpected";
  return choiceOf(MULTIPLE_ACTIVE, meta.get("multiple-active")) ?? byDefault;
}

function requirementOf({ properties, usesUnfencing }: Environment, meta: Values, traits: Traits): Settings["requires"] {
  const written = choiceOf(REQUIREMENTS, meta.get("requires"));
  if (written === "nothing" || written === "quorum") return written;
  if (!properties.fencingEnabled) return "quorum";

  // A device that waited for unfencing could never provide it.
  if (traits.isFenceDevice === true) return written === "fencing" ? written : "quorum";
  if (written !== undefined) return written;
  if (traits.isRemote === true) return "quorum";
  return usesUnfencing ? "unfencing" : "fencing";
}

/** Limits a pool to one promoted instance if an agent in it allows no more. Such a `promoted-max` is old, or forced. */
export function withSinglePrimary(pool: Pool, resource: ConfiguredResource, configuration: Element): Pool {
  const allowsOne = (primitive: ConfiguredResource) => traitsOf(agentOf(primitive), configuration).singlePrimary;
  return pool.promotedMax > 1 && primitivesOf(resource).some(allowsOne) ? { ...pool, promotedMax: 1 } : pool;
}
