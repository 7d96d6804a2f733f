// Accessors and paths for the sections of a CIB, and helpers to rewrite their children.

import { childNamed, childrenNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { isTrue, sameText } from "../values/text.ts";

export const CRM_CONFIG: CibPath = [{ name: "configuration" }, { name: "crm_config" }];
export const NODES: CibPath = [{ name: "configuration" }, { name: "nodes" }];
export const RESOURCES: CibPath = [{ name: "configuration" }, { name: "resources" }];
export const CONSTRAINTS: CibPath = [{ name: "configuration" }, { name: "constraints" }];

/** Systole keeps its records in this property set from the first quorum on. */
export const RECORD_SET = "systole-cluster";

export function propertyPath(setId: string, pairId: string): CibPath {
  return [...CRM_CONFIG, { name: "cluster_property_set", id: setId }, { name: "nvpair", id: pairId }];
}

export function nodeAttributePath(id: string, setId: string, pairId: string): CibPath {
  return [...NODES, { name: "node", id }, { name: "instance_attributes", id: setId }, { name: "nvpair", id: pairId }];
}

/** The attributes of a constraint that name a resource. */
export const RESOURCE_ATTRIBUTES = ["rsc", "with-rsc", "first", "then"];

export function configSection(cib: Element, name: string): Element | undefined {
  return childNamed(childNamed(cib, "configuration"), name);
}

export function constraintsOf(cib: Element): readonly Element[] {
  return configSection(cib, "constraints")?.children ?? [];
}

export function configuredNodes(cib: Element): readonly Element[] {
  return childrenNamed(configSection(cib, "nodes"), "node");
}

export function configuredNode(cib: Element, id: string): Element | undefined {
  return childNamed(configSection(cib, "nodes"), "node", id);
}

export function mapChildren(parent: Element, change: (child: Element, index: number) => Element): Element {
  return withChildren(parent, parent.children.map(change));
}

export function mapChildrenNamed(parent: Element, name: string, change: (child: Element) => Element): Element {
  return mapChildren(parent, (child) => (child.name === name ? change(child) : child));
}

export function filterChildren(parent: Element, keep: (child: Element) => boolean): Element {
  return withChildren(parent, parent.children.filter(keep));
}

/**
 * Whether the `in_ccm` of a <node_state> says that the node is a member. Its value is a boolean, or the time at which
 * the node joined.
 */
export function isInMembership(recorded: string | undefined): boolean {
  return isTrue(recorded) || Number(recorded) > 0;
}

/** Finds a node by its name, ignoring case. */
export function findConfiguredNode(cib: Element, node: string): Element | undefined {
  return configuredNodes(cib).find(({ attributes }) => sameText(attributes["uname"], node));
}
