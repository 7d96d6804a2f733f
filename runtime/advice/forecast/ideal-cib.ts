// Edits a CIB into that of an ideal cluster, with which causes.ts compares the real one. The ideal cluster has no
// failure, no offline node, and no rule that holds a service back because of what an agent has measured.

import {
  editNodeState,
  NODE_UP,
  withMembership,
  withNodeDown,
  withNodeState,
  withoutPairs,
  withTransientAttribute,
} from "../../formats/simulate/status-edit.ts";
import { type Element, element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { nodeStates, transientSets } from "../../model/cib/status-section.ts";
import { BINDING_PREFIX } from "../../model/records/data-bindings.ts";
import { PREFLIGHT_ATTRIBUTE } from "../../model/records/preflight.ts";
import { moveLeftover } from "../../model/status/left-behind.ts";
import { parseScore } from "../../model/values/score.ts";
import type { Cluster } from "../../services/scheduler/mod.ts";
import type { Services } from "./services.ts";
import type { NamedNode } from "./survivors.ts";

/** The prefixes of the transient attributes by which the scheduler or the forecast avoids a node. */
const DEFECT_ATTRIBUTES = ["fail-count-", "last-failure-", "#health", "terminate", PREFLIGHT_ATTRIBUTE];
const PLANNED_OPTIONS: ReadonlySet<string> = new Set([
  "standby",
  "maintenance",
  "maintenance-mode",
  "is-managed",
  "shutdown",
]);
const ANY_PROMOTION_SCORE = "100";

export function withoutDefects(cib: Element, cluster: Cluster): Element {
  const healthy = new Set(
    cluster.instances.flatMap(({ active }) =>
      active.filter(({ failed }) => (failed?.recovery ?? "ignore") === "ignore").map(({ history }) => history),
    ),
  );
  const isConfigured = configuredAttributes(cib, cluster);
  const { properties } = cluster.definitions;

  // Rewrites a location rule, so that a measured attribute never bans a node and always satisfies a preference. Every
  // node has `#uname`, so `defined` is always true, and `not_defined` never.
  const favourable = (part: Element, isBan: boolean): Element => {
    const { id, attribute, "score-attribute": scoreAttribute } = part.attributes;
    if (part.name === "expression" && attribute !== undefined && !isConfigured(attribute))
      return element("expression", { id, attribute: "#uname", operation: isBan ? "not_defined" : "defined" });

    const isMeasured = scoreAttribute !== undefined && !isConfigured(scoreAttribute);
    const rule = isMeasured ? withAttributes(part, { score: "0" }) : part;
    return withChildren(
      rule,
      rule.children.map((child) => favourable(child, isBan)),
    );
  };
  const isBan = ({ attributes: { score = "0" } }: Element): boolean => (parseScore(score, properties.colors) ?? 0) < 0;

  // Drops failed histories, attributes that repel services, data bindings, and colocations by a measured attribute.
  const repaired = (part: Element): Element[] => {
    const { name, attributes, children } = part;
    if (name === "lrm_resource") return healthy.has(part) ? [part] : [];
    if (name === "transient_attributes")
      return [withoutPairs(part, (pair) => DEFECT_ATTRIBUTES.some((prefix) => pair.startsWith(prefix)))];
    if (name === "crm_config") return [withoutPairs(part, (pair) => pair.startsWith(BINDING_PREFIX))];
    if (name === "rsc_colocation") return isConfigured(attributes["node-attribute"] ?? "#uname") ? [part] : [];
    if (name === "resources") return [part];
    if (name !== "rsc_location") return [withChildren(part, children.flatMap(repaired))];

    const rules = children.map((rule) => favourable(rule, isBan(rule)));
    return [withChildren(part, rules)];
  };
  return withChildren(cib, cib.children.flatMap(repaired));
}

/** Tells whether a node attribute is built in or permanent, and transient on no node. */
function configuredAttributes(cib: Element, { nodes }: Cluster): (reference: string) => boolean {
  const pairs = nodeStates(cib).flatMap((state) => transientSets(state).flatMap(({ children }) => children));
  const transient = new Set(pairs.map(({ attributes: { name } }) => name));
  const all = new Set(nodes.flatMap(({ attributes }) => [...attributes.keys()]));
  const names = [...all].filter((name) => !transient.has(name));

  // With rsc-pattern, "%1" stands for a part of a resource's id.
  return (reference) => {
    const at = reference.indexOf("%");
    return at < 0 ? names.includes(reference) : names.some((name) => name.startsWith(reference.slice(0, at)));
  };
}

/** Ends standby, maintenance, shutdowns and moves, and manages every resource. */
export function withoutPlannedWork(cib: Element, epochMs: number): Element {
  const isMove = (part: Element): boolean => part.name === "rsc_location" && moveLeftover(part, epochMs).length > 0;
  const ended = (part: Element): Element =>
    ["cluster_property_set", "meta_attributes", "node", "transient_attributes"].includes(part.name)
      ? withoutPairs(part, (name) => PLANNED_OPTIONS.has(name))
      : withChildren(part, part.children.filter((child) => !isMove(child)).map(ended));
  return ended(cib);
}

/** The CIB as if these members had just started, and ran nothing. */
export function withReturned(cib: Element, members: readonly NamedNode[]): Element {
  return members.reduce(
    (edited, { id, name }) => withMembership(withNodeDown(withNodeState(edited, name, `${id}`), name), name, NODE_UP),
    cib,
  );
}

/** The CIB as if these remote nodes were cleanly down, and awaited a connection. */
export function withReachable(cib: Element, remotes: readonly string[]): Element {
  const fresh = ({ attributes: { id, uname } }: Element) =>
    element("node_state", { id, uname, remote_node: "true", in_ccm: "false" });
  return remotes.reduce((edited, name) => editNodeState(withNodeState(edited, name), name, fresh), cib);
}

/**
 * Replaces the promotion scores, so that every running instance of a service with a primary may be promoted, and no
 * other.
 */
export function withReadyReplicas(cib: Element, services: Services): Element {
  let edited = withoutPairs(cib, (name) => name.startsWith("master-"));
  for (const { id, running, promoted } of services.values()) {
    for (const node of promoted.size === 0 ? [] : running)
      edited = editNodeState(edited, node, (state) =>
        withTransientAttribute(state, `master-${id}`, ANY_PROMOTION_SCORE),
      );
  }
  return edited;
}
