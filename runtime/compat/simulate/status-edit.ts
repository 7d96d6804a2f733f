// CIB edits for simulations: node states, transient attributes, and version counters.

import {
  childNamed,
  type Element,
  element,
  sameElement,
  withAttributes,
  withChildren,
} from "../../kernel/cib/element.ts";
import { versionOf, withVersion } from "../../kernel/cib/version.ts";
import { configSection, filterChildren, mapChildren } from "../../model/cib/sections.ts";

/** Replaces the first matching child, or appends a new one. */
export function replaceChild(
  parent: Element,
  fits: (child: Element) => boolean,
  fresh: () => Element,
  change: (child: Element) => Element,
): Element {
  const index = parent.children.findIndex(fits);
  const children = [...parent.children];
  const old = children[index];
  if (old === undefined) children.push(change(fresh()));
  else children[index] = change(old);
  return withChildren(parent, children);
}

/** `replaceChild` by name, and by id if given. */
export function editChild(
  parent: Element,
  name: string,
  attributes: Readonly<Record<string, string | undefined>>,
  change: (child: Element) => Element,
): Element {
  const { id } = attributes;
  const fits = (child: Element) => child.name === name && (id === undefined || child.attributes["id"] === id);
  return replaceChild(parent, fits, () => element(name, attributes), change);
}

/** Bumps the version if anything changed: `epoch` for the configuration, which resets `num_updates`, and otherwise `num_updates`. */
export function changed(before: Element, after: Element): Element {
  if (sameElement(before, after)) return before;
  const version = versionOf(before);
  const [old, next] = [childNamed(before, "configuration"), childNamed(after, "configuration")];
  const sameConfiguration = old === next || (old !== undefined && next !== undefined && sameElement(old, next));
  if (sameConfiguration) return withVersion(after, { ...version, numUpdates: version.numUpdates + 1 });
  return withVersion(after, { ...version, epoch: version.epoch + 1, numUpdates: 0 });
}

export function editStatus(cib: Element, change: (status: Element) => Element): Element {
  return editChild(cib, "status", {}, change);
}

export function nodeIdOf(cib: Element, name: string): string | undefined {
  const configuration = childNamed(cib, "configuration");
  const wanted = name.toLowerCase();
  const named = (text: string | undefined) => text?.toLowerCase() === wanted;
  for (const node of childNamed(configuration, "nodes")?.children ?? []) {
    if (node.name !== "node" || !named(node.attributes["uname"])) continue;
    return node.attributes["type"]?.toLowerCase() === "remote" ? node.attributes["uname"] : node.attributes["id"];
  }
  for (const primitive of childNamed(configuration, "resources")?.children ?? []) {
    if (primitive.name !== "primitive") continue;
    const { class: kind, provider, type, id } = primitive.attributes;
    if (kind === "ocf" && provider === "pacemaker" && type === "remote" && named(id)) return id;
    for (const block of primitive.children.filter((child) => child.name === "meta_attributes")) {
      const guest = block.children.find(({ attributes }) => attributes["name"] === "remote-node");
      if (named(guest?.attributes["value"])) return guest?.attributes["value"];
    }
  }
  const states = childNamed(cib, "status")?.children ?? [];
  const state = states.find(({ attributes }) => attributes["remote_node"] === "true" && named(attributes["id"]));
  return state?.attributes["uname"];
}

export interface NodeStateOptions {
  readonly id?: string;
  /** Add missing nodes to the configuration. */
  readonly createNodes: boolean;
}

function isState(child: Element): boolean {
  return child.name === "node_state";
}

export function findNodeState(cib: Element, name: string): Element | undefined {
  return childNamed(cib, "status")?.children.find((child) => isState(child) && child.attributes["uname"] === name);
}

/** Ensures that the node has a <node_state>; undefined if its id is unknown. */
export function withNodeState(cib: Element, name: string, options: NodeStateOptions): Element | undefined {
  const known = options.createNodes ? withConfiguredNode(cib, name) : cib;
  if (findNodeState(known, name) !== undefined) return known;
  const id = options.id ?? nodeIdOf(known, name);
  if (id === undefined) return undefined;
  const named = editStatus(known, (status) =>
    replaceChild(
      status,
      (child) => isState(child) && child.attributes["id"] === id,
      () => element("node_state", { id }),
      (state) => withAttributes(state, { uname: name }),
    ),
  );
  return changed(known, named);
}

function withConfiguredNode(cib: Element, name: string): Element {
  const nodes = configSection(cib, "nodes");
  if (nodes?.children.some((node) => node.attributes["uname"] === name)) return cib;
  const added = editChild(cib, "configuration", {}, (configuration) =>
    editChild(configuration, "nodes", {}, (all) =>
      withChildren(all, [...all.children, element("node", { id: name, uname: name })]),
    ),
  );
  return changed(cib, added);
}

export function editNodeState(cib: Element, name: string, change: (state: Element) => Element): Element {
  const edited = editStatus(cib, (status) => {
    const index = status.children.findIndex((child) => isState(child) && child.attributes["uname"] === name);
    return mapChildren(status, (child, at) => (at === index ? change(child) : child));
  });
  return changed(cib, edited);
}

/** Removes a node's history and transient attributes, as two versioned changes. */
export function withoutHistory(cib: Element, name: string): Element {
  return ["lrm", "transient_attributes"].reduce(
    (current, gone) => editNodeState(current, name, (state) => filterChildren(state, (child) => child.name !== gone)),
    cib,
  );
}

/** The <node_state> attributes of an online and of a cleanly stopped node. */
export const NODE_UP = { in_ccm: "true", crmd: "online", join: "member", expected: "member" } as const;
export const NODE_DOWN = { in_ccm: "false", crmd: "offline", join: "down", expected: "down" } as const;

const NAME_START = ":A-Z_a-z\\u00c0-\\u00d6\\u00d8-\\u00f6\\u00f8-\\u037d\\u037f-\\u1fff\\u200c-\\u200d\\u3001-\\ud7ff";
const NO_START = new RegExp(`^[^${NAME_START}]`);
const NO_NAME = new RegExp(`[^${NAME_START}.0-9\\u00b7-]`, "g");

function asId(text: string): string {
  return text.replace(NO_START, "_").replace(NO_NAME, ".");
}

export function withTransientAttribute(state: Element, name: string, value: string): Element {
  const owner = state.attributes["id"];
  const first = (parent: Element, kind: string, change: (child: Element) => Element) =>
    replaceChild(
      parent,
      (child) => child.name === kind,
      () => element(kind, { id: owner }),
      change,
    );
  return first(state, "transient_attributes", (attributes) =>
    first(attributes, "instance_attributes", (block) => {
      const id = asId(`${block.attributes["id"]}-${name}`);
      return editChild(block, "nvpair", { id, name }, (pair) => withAttributes(pair, { name, value }));
    }),
  );
}
