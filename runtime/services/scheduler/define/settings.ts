// The meaning of meta attributes: a resource's settings and a clone's pool, with their defaults.

import type { Element } from "../../../kernel/cib/element.ts";
import { agentOf, type ConfiguredResource, primitivesOf } from "../../../model/cib/resources.ts";
import { traitsOf } from "../../../model/plugins/traits.ts";
import { FOLLOW_CARRIER } from "../../../model/records/carrier.ts";
import { strayCopyNode } from "../../../model/records/patch-turn.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { countOf, INFINITY, parseScore } from "../../../model/values/score.ts";
import { isTrue, parseBoolean } from "../../../model/values/text.ts";
import type { Environment, Pool, Settings, Values } from "./definitions.ts";
import { parseRole } from "./roles.ts";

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
  const maintenance = environment.properties.maintenance || isTrue(meta.get("maintenance"));
  const threshold = score("migration-threshold") ?? 0;

  return {
    managed: !maintenance && (parseBoolean(meta.get("is-managed")) ?? true),
    maintenance,
    roleLimit: roleLimitOf(meta, traits),
    priority: score("priority") ?? 0,
    stickiness: score("resource-stickiness") ?? (traits.cloned === true ? 1 : 0),
    migrationThreshold: threshold > 0 ? threshold : INFINITY,
    avoidsCrashLoops: !meta.has("migration-threshold"),
    followsCarrier: isTrue(meta.get(FOLLOW_CARRIER)),
    failureTimeoutMs: parseIntervalMs(meta.get("failure-timeout")),
    multipleActive: multipleActiveOf(environment, meta),
    requires: requirementOf(environment, meta, traits),
    allowMigrate: parseBoolean(meta.get("allow-migrate")) ?? traits.isRemote === true,
    critical: parseBoolean(meta.get("critical")) ?? true,
    allowUnhealthyNodes: isTrue(meta.get("allow-unhealthy-nodes")),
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

function roleLimitOf(meta: Values, { promotable }: Traits): Settings["roleLimit"] {
  const role = parseRole(meta.get("target-role"));
  return role === "Stopped" || (role === "Unpromoted" && promotable === true) ? role : undefined;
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

/** `canBeUnique`: every agent inside takes parameters, and so can tell two copies on one node apart. */
export function clonePoolOf(meta: Values, canBeUnique: boolean): Pool {
  const count = (name: string): number | undefined => countOf(meta.get(name));
  const perNode = count("clone-node-max") ?? 1;
  const wantsUnique = parseBoolean(meta.get("globally-unique")) ?? perNode > 1;
  const unique = wantsUnique && canBeUnique;
  const promotable = isTrue(meta.get("promotable"));

  return {
    size: count("clone-max"),
    forcedAnonymous: wantsUnique && !unique,
    perNode: unique ? perNode : Math.min(perNode, 1),
    minimum: count("clone-min") ?? 0,
    promotable,
    promotedMax: promotable ? (count("promoted-max") ?? count("master-max") ?? 1) : 0,
    promotedPerNode: promotable ? (count("promoted-node-max") ?? count("master-node-max") ?? 1) : 0,
    unique,
    notify: isTrue(meta.get("notify")),
    ordered: isTrue(meta.get("ordered")),
    interleave: isTrue(meta.get("interleave")),
  };
}
