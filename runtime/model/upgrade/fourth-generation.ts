// Upgrade from schemas 3.x to 4.0: master resources, ping nodes, constraint lifetimes, multiple location rules, and
// obsolete agents, containers and options. Source: Pacemaker's schema 4.0, and its upgrade from 3.10.

import {
  childNamed,
  childrenNamed,
  type Element,
  element,
  withAttributes,
  withChildren,
} from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { mapChildrenNamed } from "../cib/sections.ts";
import { REMOVED_CLASSES, withoutDropped } from "./dropped-resources.ts";
import { renamedPair, rewriteWithin, someWithin } from "./rewrite.ts";

const ID_PREFIX = "pcmk__3_10_upgrade-";

const RENAMED_PROPERTIES = new Map<string, string>([
  ["crmd-finalization-timeout", "join-finalization-timeout"],
  ["crmd-integration-timeout", "join-integration-timeout"],
  ["crmd-transition-delay", "transition-delay"],
]);

const PAIR_SETS = new Set(["cluster_property_set", "instance_attributes", "meta_attributes", "utilization"]);
const RESOURCES = new Set(["primitive", "template", "group", "clone", "master", "bundle", "rsc_defaults"]);
const OPERATIONS = new Set(["op", "op_defaults"]);
const REMOVED_ELEMENTS = new Set(["master", "rkt", "lifetime"]);

function isRemovedMeta(name: string, set: Element, owner: Element): boolean {
  if (set.name !== "meta_attributes") return false;
  if (name === "restart-type") return RESOURCES.has(owner.name);
  return (name === "can_fail" || name === "role_after_failure") && OPERATIONS.has(owner.name);
}

function isOldProperty(name: string, value: string | undefined): boolean {
  if (name === "stonith-action") return value === "poweroff";
  return name === "remove-after-stop" || RENAMED_PROPERTIES.has(name);
}

function isObsoletePair(pair: Element, set: Element, owner: Element): boolean {
  const { name, value, "id-ref": reference } = pair.attributes;
  if (reference !== undefined) return name !== undefined;
  if (value === undefined) return true;
  if (name === undefined) return false;
  return set.name === "cluster_property_set" ? isOldProperty(name, value) : isRemovedMeta(name, set, owner);
}

/** Resources and constraints known to be up to date. Every node checks after each change, which touches few of them. */
const knownUpToDate = new WeakSet<Element>();

/** True if the configuration is valid in schema 3.10 but not in 4.0. */
export function needsFourthGeneration(configuration: Element): boolean {
  return configuration.children.some(hasObsoleteParts);
}

const hasObsoleteParts = memoize((section: Element): boolean =>
  section.children.some((child) => {
    if (knownUpToDate.has(child)) return false;
    if (isObsolete(child, section) || someWithin(child, isObsolete)) return true;
    if (section.name === "resources" || section.name === "constraints") knownUpToDate.add(child);
    return false;
  }),
);

function isObsolete(child: Element, parent: Element): boolean {
  const { name, attributes } = child;
  if (PAIR_SETS.has(name)) {
    return child.children.some((pair) => pair.name === "nvpair" && isObsoletePair(pair, child, parent));
  }
  if (REMOVED_ELEMENTS.has(name) || attributes["masters"] !== undefined) return true;
  if (name === "primitive" || name === "template") return REMOVED_CLASSES.has(attributes["class"] ?? "");
  if (name === "node") return attributes["type"] === "ping";
  if (name === "rsc_location") return childrenNamed(child, "rule").length > 1;
  if (name === "fencing-level") return Number(attributes["index"]) > 9;
  return name === "date_spec" && attributes["moon"] !== undefined;
}

export function toFourthGeneration(configuration: Element): Element {
  const pinged = pingNodes(configuration);
  const shaped = rewriteWithin(configuration, upgradeElement);
  return withoutDropped(withBans(shaped, pinged));
}

function upgradeElement(child: Element, parent: Element): readonly Element[] | undefined {
  const { name, attributes } = child;
  if (PAIR_SETS.has(name)) return [upgradeSet(child, parent)];
  switch (name) {
    case "node":
      return attributes["type"] === "ping" ? [withAttributes(child, { type: "member" })] : undefined;
    case "master":
      return [upgradePromotable(child)];
    case "docker":
    case "podman":
      if (attributes["masters"] === undefined) return undefined;
      return [withAttributes(child, { masters: undefined, "promoted-max": attributes["masters"] })];
    case "rsc_location":
      return upgradeLocation(child);
    case "lifetime":
      return [];
    case "fencing-level":
      return Number(attributes["index"]) > 9 ? [] : undefined;
    case "date_spec":
      return [withAttributes(child, { moon: undefined })];
    default:
      return undefined;
  }
}

/** Keeps only the effective pair of each name. */
function upgradeSet(set: Element, owner: Element): Element {
  const pairs = childrenNamed(set, "nvpair");
  const others = set.children.filter((child) => child.name !== "nvpair");
  const renamed = pairs.flatMap((pair) => upgradePair(pair, set, owner));
  const kept = renamed.filter((pair, index) => {
    const { name, value } = pair.attributes;
    if (name === undefined) return true;
    const isSame = (other: Element) => other.attributes["name"] === name;
    const later = renamed.slice(index + 1).filter(isSame);
    if (value === "#default") return later.length === 0;
    if (later.some((other) => other.attributes["value"] === "#default")) return false;
    // An earlier value wins, unless "#default" unset it in between.
    const before = renamed.slice(0, index).filter(isSame).at(-1);
    return before === undefined || before.attributes["value"] === "#default";
  });
  const rewritten = others.map((other) => rewriteWithin(other, upgradeElement));
  return withChildren(set, [...rewritten, ...kept]);
}

function upgradePair(pair: Element, set: Element, owner: Element): readonly Element[] {
  const { name, value, "id-ref": reference } = pair.attributes;
  if (reference !== undefined) return [pair];
  if (value === undefined) return [];
  if (name === undefined) return [pair];
  if (isRemovedMeta(name, set, owner)) return [];
  if (set.name !== "cluster_property_set" || !isOldProperty(name, value)) return [pair];
  if (name === "stonith-action") return [renamedPair(pair, name, "off")];
  const newName = RENAMED_PROPERTIES.get(name);
  return newName === undefined ? [] : [renamedPair(pair, newName)];
}

/** <master> becomes a promotable clone, regardless of its own meta attributes. */
function upgradePromotable(master: Element): Element {
  const id = `${ID_PREFIX}promotable-legacy-${master.attributes["id"]}-meta_attributes`;
  const pair = element("nvpair", { id: `${id}-promotable`, name: "promotable", value: "true" });
  const meta = element("meta_attributes", { id, score: "INFINITY" }, [pair]);
  const inner = rewriteWithin(master, upgradeElement);
  return { name: "clone", attributes: master.attributes, children: [meta, ...inner.children] };
}

function pingNodes(configuration: Element): string[] {
  const nodes = childrenNamed(configuration, "nodes").flatMap((section) => section.children);
  return nodes.filter((node) => node.attributes["type"] === "ping").map((node) => node.attributes["uname"] ?? "");
}

/** Ping nodes neither run nor probe resources. */
function withBans(configuration: Element, nodes: readonly string[]): Element {
  if (nodes.length === 0) return configuration;
  const bans = nodes.map((node) =>
    element("rsc_location", {
      id: `${ID_PREFIX}ping-node-ban-${node}`,
      "rsc-pattern": ".*",
      node,
      score: "-INFINITY",
      "resource-discovery": "never",
    }),
  );
  return mapChildrenNamed(configuration, "constraints", (part) => withChildren(part, [...part.children, ...bans]));
}

/** Splits a constraint into one per rule; a lifetime becomes a condition of the rule. */
function upgradeLocation(original: Element): readonly Element[] {
  const location = rewriteWithin(original, (child) =>
    child.name === "lifetime" ? [child] : upgradeElement(child, original),
  );
  const rules = childrenNamed(location, "rule");
  const lifetime = childNamed(location, "lifetime");
  if (rules.length < 2) return [lifetime === undefined ? location : withLifetime(location, lifetime)];
  const others = childrenNamed(location, "resource_set");
  return rules.map((rule, index) => {
    const id = `${ID_PREFIX}${location.attributes["id"]}-${index + 1}`;
    const one = withAttributes(withChildren(location, [...others, rule]), { id });
    return lifetime === undefined ? one : withLifetime(one, lifetime);
  });
}

function withLifetime(location: Element, lifetime: Element): Element {
  const { id, node, score } = location.attributes;
  const rules = childrenNamed(location, "rule");
  const sets = childrenNamed(location, "resource_set");
  const own = rules.length > 0 ? rules : [nodeRule(`${ID_PREFIX}${id}-node-score-rule`, node, score)];
  const periods = childrenNamed(lifetime, "rule");
  const either = element("rule", { id: `${ID_PREFIX}${id}-lifetime-or-rule`, "boolean-op": "or" }, periods);
  const conditions = [...own, ...(periods.length > 1 ? [either] : periods)];
  const both = element("rule", { id: `${ID_PREFIX}${id}-lifetime-and-rule`, "boolean-op": "and" }, conditions);
  return withAttributes(withChildren(location, [...sets, both]), { node: undefined, score: undefined });
}

function nodeRule(id: string, node: string | undefined, score: string | undefined): Element {
  const named = { id: `${id}-expr`, attribute: "#uname", operation: "eq", value: node };
  return element("rule", { id, score }, [element("expression", named)]);
}
