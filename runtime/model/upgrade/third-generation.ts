// Upgrade from schemas 1.x and 2.x to 3.0: renamed and moved properties, nodes of type "normal", resource isolation,
// fence device parameters, and `requires` on operations.
// Source: Pacemaker's schema 3.0, and its upgrade from 2.10.

import { childrenNamed, type Element, element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { hasRule } from "../cib/elements.ts";
import { renamedPair, rewriteWithin, someWithin } from "./rewrite.ts";

/**
 * What becomes of a pair: its new name and value, and the defaults section that it moves to, unless that section has
 * the name already. Without `name`, the pair is dropped.
 */
interface Change {
  readonly name?: string;
  readonly to?: "rsc_defaults" | "op_defaults";
  readonly value?: string;
}

const DROP: Change = {};

const MOVED_PROPERTIES = new Map<string, Change>([
  ["default-action-timeout", { name: "timeout", to: "op_defaults" }],
  ["default-resource-stickiness", { name: "resource-stickiness", to: "rsc_defaults" }],
  ["is-managed-default", { name: "is-managed", to: "rsc_defaults" }],
  ["default-migration-threshold", DROP],
  ["default-resource-failure-stickiness", DROP],
  ["expected-quorum-votes", DROP],
  ["notification-agent", DROP],
  ["notification-recipient", DROP],
  ["transition_idle_timeout", { name: "cluster-delay" }],
]);

/** Properties that were also written with underscores. */
const UNDERSCORED = new Set([
  ...["cluster-recheck-interval", "dc-deadtime", "default-action-timeout", "default-migration-threshold"],
  ...["default-resource-failure-stickiness", "default-resource-stickiness", "election-timeout", "is-managed-default"],
  ...["no-quorum-policy", "remove-after-stop", "shutdown-escalation", "startup-fencing", "stonith-action"],
  ...["stonith-enabled", "stop-orphan-actions", "stop-orphan-resources", "symmetric-cluster"],
]);

const OLD_INFRASTRUCTURES = new Set([
  ...["heartbeat", "openais", "classic openais", "classic openais (with plugin)", "cman"],
]);

const DEVICE_PARAMETERS = new Map<string, string>([
  ["pcmk_list_cmd", "pcmk_list_action"],
  ["pcmk_monitor_cmd", "pcmk_monitor_action"],
  ["pcmk_off_cmd", "pcmk_off_action"],
  ["pcmk_on_cmd", "pcmk_on_action"],
  ["pcmk_reboot_cmd", "pcmk_reboot_action"],
  ["pcmk_status_cmd", "pcmk_status_action"],
]);

const ISOLATION = new Set(["isolation", "isolation-host", "isolation-instance", "isolation-wrapper"]);
const FAILURE_STICKINESS = new Set(["resource-failure-stickiness", "resource_failure_stickiness"]);

/** Operation attributes that were also accepted as instance attributes. */
const OPERATION_ATTRIBUTES = new Set([
  ...["interval-origin", "start-delay", "enabled", "on-fail", "record-pending", "role", "timeout"],
]);

const NO_SCORE_OF_COLOCATIONS = ["score-attribute", "score-attribute-mangle"];

function propertyChange(pair: Element): Change | undefined {
  const { name = "", value } = pair.attributes;
  if (name === "cluster-infrastructure") {
    return value === undefined || OLD_INFRASTRUCTURES.has(value) ? DROP : undefined;
  }
  const dashed = name.includes("_") ? name.replaceAll("_", "-") : name;
  const underscored = dashed !== name && UNDERSCORED.has(dashed);
  const canonical = underscored ? dashed : name;
  if (canonical === "default-resource-failure-stickiness" && value === "-INFINITY") {
    return { name: "migration-threshold", to: "rsc_defaults", value: "1" };
  }
  return MOVED_PROPERTIES.get(canonical) ?? (underscored ? { name: dashed } : undefined);
}

function isPrimitive(parent: Element): boolean {
  return parent.name === "primitive" || parent.name === "template";
}

function isObsoletePair(pair: Element, set: Element, owner: Element): boolean {
  const name = pair.attributes["name"] ?? "";
  if (owner.name === "op")
    return name === "requires" || (set.name !== "meta_attributes" && OPERATION_ATTRIBUTES.has(name));
  if (set.name === "meta_attributes") return ISOLATION.has(name);
  return set.name === "instance_attributes" && (name === "pcmk_arg_map" || DEVICE_PARAMETERS.has(name));
}

/** True if the configuration is valid in schema 2.x but not in 3.0. */
export function needsThirdGeneration(configuration: Element): boolean {
  return someWithin(configuration, (child) => {
    const { attributes } = child;
    if (child.name === "node") return attributes["type"] === "normal";
    if (child.name === "op") return attributes["requires"] !== undefined || hasObsoleteSets(child);
    if (child.name === "rsc_colocation") return NO_SCORE_OF_COLOCATIONS.some((name) => attributes[name] !== undefined);
    if (child.name === "cluster_property_set") return child.children.some((pair) => propertyChange(pair) !== undefined);
    return isPrimitive(child) && hasObsoleteSets(child);
  });
}

function hasObsoleteSets(owner: Element): boolean {
  return owner.children.some((set) =>
    set.children.some((pair) => pair.name === "nvpair" && isObsoletePair(pair, set, owner)),
  );
}

export function toThirdGeneration(configuration: Element): Element {
  const moved: Moved = { rsc_defaults: [], op_defaults: [] };
  const rewritten = rewriteWithin(configuration, (child) => {
    if (child.name === "cluster_property_set") return [upgradeProperties(child, moved)];
    if (child.name === "node" && child.attributes["type"] === "normal")
      return [withAttributes(child, { type: "member" })];
    if (child.name === "rsc_colocation") {
      return [withAttributes(child, Object.fromEntries(NO_SCORE_OF_COLOCATIONS.map((name) => [name, undefined])))];
    }
    return isPrimitive(child) ? [upgradePrimitive(child)] : undefined;
  });
  return withDefaults(withDefaults(rewritten, "rsc_defaults", moved), "op_defaults", moved);
}

type Moved = Record<"rsc_defaults" | "op_defaults", Element[]>;

function upgradeProperties(set: Element, moved: Moved): Element {
  return rewriteWithin(set, (pair) => {
    const change = pair.name === "nvpair" ? propertyChange(pair) : undefined;
    if (change === undefined) return [pair];
    if (change.name === undefined) return [];
    const renamed = renamedPair(pair, change.name, change.value);
    if (change.to === undefined) return [renamed];
    moved[change.to].push(renamed);
    return [];
  });
}

function hasPair(set: Element, name: string | undefined): boolean {
  return set.children.some((pair) => pair.name === "nvpair" && pair.attributes["name"] === name);
}

function hasPlainMeta(owner: Element, name: string | undefined): boolean {
  return childrenNamed(owner, "meta_attributes").some((set) => !hasRule(set) && hasPair(set, name));
}

/**
 * Adds moved properties to the first defaults set without a rule, unless it has them. If all sets have rules they are
 * lost, as in Pacemaker.
 */
function withDefaults(configuration: Element, name: "rsc_defaults" | "op_defaults", moved: Moved): Element {
  const pairs = moved[name];
  if (pairs.length === 0) return configuration;
  const section = configuration.children.find((child) => child.name === name);
  if (section === undefined) {
    const set = element("meta_attributes", { id: `_2TO3_-${name.replace("_", "-")}` }, pairs);
    return withChildren(configuration, [...configuration.children, element(name, {}, [set])]);
  }
  const first = section.children.find((set) => set.name === "meta_attributes" && !hasRule(set));
  return rewriteWithin(configuration, (child) => {
    if (child === section) return undefined;
    if (child !== first) return [child];
    return [
      withChildren(child, [...child.children, ...pairs.filter((pair) => !hasPair(child, pair.attributes["name"]))]),
    ];
  });
}

function upgradePrimitive(primitive: Element): Element {
  const inner = rewriteWithin(primitive, (child, parent) => {
    if (parent !== primitive) return child.name === "op" ? [upgradeOperation(child)] : undefined;
    if (child.name === "meta_attributes") return keepFilled(child, rewriteWithin(child, upgradeMeta));
    if (child.name === "instance_attributes") return keepFilled(child, rewriteWithin(child, upgradeParameter));
    return undefined;
  });
  const required = requiredBy(primitive);
  if (required === undefined || hasPlainMeta(inner, "requires")) return inner;
  const id = `_2TO3_${primitive.attributes["id"]}-meta`;
  const pair = element("nvpair", { id: `${id}-requires`, name: "requires", value: required });
  return withChildren(inner, [...inner.children, element("meta_attributes", { id }, [pair])]);
}

function keepFilled(before: Element, after: Element): readonly Element[] {
  return after.children.length === 0 && before.children.length > 0 ? [] : [after];
}

function upgradeMeta(pair: Element): readonly Element[] | undefined {
  const { name = "", value } = pair.attributes;
  if (ISOLATION.has(name)) return [renamedPair(pair, "target-role", "Stopped")];
  if (!FAILURE_STICKINESS.has(name)) return undefined;
  return value === "-INFINITY" ? [renamedPair(pair, "migration-threshold", "1")] : [];
}

function upgradeParameter(pair: Element): readonly Element[] | undefined {
  const { name = "", value = "" } = pair.attributes;
  const renamed = DEVICE_PARAMETERS.get(name);
  if (renamed !== undefined) return [renamedPair(pair, renamed)];
  if (name !== "pcmk_arg_map") return undefined;
  const [, port] = /^port:([^,]*)$/.exec(value) ?? [];
  return port === undefined ? [] : [renamedPair(pair, "pcmk_host_argument", port)];
}

/** The `requires` of the last start or promote operation that has one; an XML attribute wins over an nvpair. */
function requiredBy(primitive: Element): string | undefined {
  const operations = childrenNamed(primitive, "operations").flatMap((list) => childrenNamed(list, "op"));
  const starting = operations.filter(
    ({ attributes }) => attributes["name"] === "start" || attributes["name"] === "promote",
  );
  const declared = starting.map((operation) => operation.attributes["requires"]).filter((value) => value !== undefined);
  const last = declared.at(-1);
  if (last !== undefined) return last;
  const inSets = (setName: string) =>
    starting
      .flatMap((operation) => childrenNamed(operation, setName))
      .flatMap((set) => set.children)
      .filter((pair) => pair.attributes["name"] === "requires")
      .at(-1)?.attributes["value"];
  return inSets("meta_attributes") ?? inSets("instance_attributes");
}

function upgradeOperation(operation: Element): Element {
  const moved: Element[] = [];
  const kept = rewriteWithin(operation, (child) => {
    if (child.name !== "meta_attributes" && child.name !== "instance_attributes") return undefined;
    const left = child.children.filter((pair) => {
      const name = pair.attributes["name"] ?? "";
      if (pair.name !== "nvpair" || name === "requires") return pair.name !== "nvpair";
      if (child.name === "meta_attributes" || !OPERATION_ATTRIBUTES.has(name)) return true;
      moved.push(pair);
      return false;
    });
    return keepFilled(child, withChildren(child, left));
  });

  const bare = withAttributes(kept, { requires: undefined });
  const added = moved.filter(
    ({ attributes: { name } }, index) =>
      !hasPlainMeta(bare, name) && !moved.slice(index + 1).some((later) => later.attributes["name"] === name),
  );
  if (added.length === 0) return bare;

  const id = `_2TO3_${operation.attributes["id"]}-meta`;
  return withChildren(bare, [...bare.children, element("meta_attributes", { id }, added)]);
}
