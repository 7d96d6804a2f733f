// The settings of a clone or bundle, with their defaults: how many instances it has, and how they relate. The scheduler
// and all other code read them through this file.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { countOf } from "../values/score.ts";
import { isTrue, parseBoolean } from "../values/text.ts";
import { engineOf, promotedReplicas, replicaCount } from "./replicas.ts";
import { type ConfiguredResource, isClone, primitivesOf } from "./resources.ts";

/** The instances of a clone, or the replicas of a bundle. */
export interface Pool {
  /** Absent if it defaults to the number of nodes. */
  readonly size?: number | undefined;
  /** It has globally-unique=true, but its agent takes no parameters. Its size is at most the number of nodes. */
  readonly forcedAnonymous?: boolean;
  /** clone-node-max, or replicas-per-host. */
  readonly perNode: number;
  /** clone-min. */
  readonly minimum: number;
  readonly promotable: boolean;
  readonly promotedMax: number;
  readonly promotedPerNode: number;
  /** The copies have identities (globally-unique). Otherwise they are anonymous, and so interchangeable. */
  readonly unique: boolean;
  readonly notify: boolean;
  readonly ordered: boolean;
  readonly interleave: boolean;
}

/** Undefined for a primitive, a group, and a bundle without a container engine. */
export function poolOf(resource: ConfiguredResource): Pool | undefined {
  if (isClone(resource.config)) return clonePoolOf(resource);
  const engine = resource.config.name === "bundle" ? engineOf(resource.config) : undefined;
  return engine && bundlePoolOf(resource, engine);
}

/** Whether this is a promotable clone or bundle. False for the resources inside one. */
export function isPromotable(resource: ConfiguredResource): boolean {
  return poolOf(resource)?.promotable === true;
}

/** The classes whose agents take parameters, and so can tell two instances on one node apart. */
const PARAMETERIZED: ReadonlySet<string | undefined> = new Set(["ocf", "stonith"]);

export function clonePoolOf(clone: ConfiguredResource): Pool {
  const { config, meta } = clone;
  const perNode = countOf(meta.get("clone-node-max")) ?? 1;
  const wantsUnique = parseBoolean(meta.get("globally-unique")) ?? perNode > 1;
  const unique = wantsUnique && primitivesOf(clone).every((one) => PARAMETERIZED.has(one.config.attributes["class"]));

  return {
    size: countOf(meta.get("clone-max")),
    forcedAnonymous: wantsUnique && !unique,
    perNode: unique ? perNode : Math.min(perNode, 1),
    minimum: countOf(meta.get("clone-min")) ?? 0,
    ...promotionOf(meta, config.name === "master"),
    unique,
    notify: isTrue(meta.get("notify")),
    ordered: isTrue(meta.get("ordered")),
    interleave: isTrue(meta.get("interleave")),
  };
}

/** A bundle takes a clone's options, unless its engine's attributes decide. */
export function bundlePoolOf({ config, meta, children: [inner] }: ConfiguredResource, engine: Element): Pool {
  const promotedMax = promotedReplicas(engine);

  // Without addresses of their own, two replicas on a node would share the control port.
  const sharesPort = inner !== undefined && childNamed(config, "network")?.attributes["ip-range-start"] === undefined;
  const perNode = sharesPort ? 1 : Math.max(1, countOf(engine.attributes["replicas-per-host"]) ?? 0);

  return {
    size: replicaCount(engine),
    forcedAnonymous: false,
    perNode,
    minimum: countOf(meta.get("clone-min")) ?? 0,
    ...promotionOf(meta, promotedMax > 0),
    ...(promotedMax > 0 && { promotedMax }),
    unique: perNode > 1,
    notify: isTrue(meta.get("notify") ?? inner?.meta.get("notify")),
    ordered: true,
    interleave: isTrue(meta.get("interleave")),
  };
}

/** `isImplied`: the resource is promotable whatever its meta attributes say. */
function promotionOf(
  meta: ReadonlyMap<string, string>,
  isImplied: boolean,
): Pick<Pool, "promotable" | "promotedMax" | "promotedPerNode"> {
  const promotable = isImplied || isTrue(meta.get("promotable"));
  const limit = (name: string, formerName: string): number =>
    promotable ? (countOf(meta.get(name) ?? meta.get(formerName)) ?? 1) : 0;
  return {
    promotable,
    promotedMax: limit("promoted-max", "master-max"),
    promotedPerNode: limit("promoted-node-max", "master-node-max"),
  };
}
