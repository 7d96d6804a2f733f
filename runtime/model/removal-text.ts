// Says in words what is lost with an element of the configuration. It names options without their values, which may
// be secret.

import type { Element } from "../kernel/cib/element.ts";
import { stepOf } from "../kernel/cib/version.ts";
import type { CibChange, CibPath } from "../kernel/messages.ts";
import { memoize } from "../kernel/objects.ts";
import { idOf, isComment } from "./cib/elements.ts";
import { isResource } from "./cib/resources.ts";

/** What an option is called, by the name of the section, or else of the set, that holds it. */
const OPTION_NOUNS: Readonly<Record<string, string>> = {
  rsc_defaults: "resource default",
  op_defaults: "operation default",
  crm_config: "cluster property",
  meta_attributes: "meta attribute",
  utilization: "utilization",
  nodes: "node attribute",
  instance_attributes: "parameter",
};

const NOUNS: Readonly<Record<string, string>> = {
  primitive: "resource",
  group: "group",
  clone: "clone",
  master: "clone",
  bundle: "bundle",
  template: "template",
  alert: "alert",
  recipient: "recipient",
  tag: "tag",
  obj_ref: "tag member",
  resource_ref: "set member",
  rule: "rule",
  acl_role: "ACL role",
  acl_permission: "ACL permission",
  acl_target: "ACL user",
  acl_group: "ACL group",
  role: "ACL role",
  rsc_location: "constraint",
  rsc_colocation: "constraint",
  rsc_order: "constraint",
  rsc_ticket: "constraint",
};

/**
 * Indexes everything that a change creates, so that an element which is only moved or renamed is not reported as lost.
 */
const additionsOf = memoize((changes: readonly CibChange[]) => {
  const created = changes.flatMap((change) => (change.operation === "create" ? change : []));
  return {
    keys: new Set(created.flatMap(({ element, path }) => partsOf(element, [...path, stepOf(element)])).map(keyOf)),
    byContent: new Map(created.map(({ element }) => [contentKey(element), idOf(element)])),
  };
});

/** Something that a removal can lose. `phrase` names it, as in "parameter ip". */
interface Part {
  readonly phrase: string;
  /**
   * The id of the resource, node or alert that has the part. Empty for a resource, because that may change its group.
   */
  readonly owner: string;
}

const keyOf = ({ owner, phrase }: Part): string => `${owner} ${phrase}`;

/**
 * A key that is equal for a resource before and after a rename, which keeps the ids of all that the resource contains.
 */
function contentKey({ name, attributes: { id: _, ...others }, children }: Element): string {
  return JSON.stringify([name, others, children.map(idOf)]);
}

/**
 * Describes the removal of `gone`, or returns undefined if nothing with an effect is lost. `path` leads to the element,
 * and `changes` is the whole change that removes it.
 */
export function removalText(gone: Element, path: CibPath, changes: readonly CibChange[]): string | undefined {
  const { keys, byContent } = additionsOf(changes);
  const successor = isResource(gone) ? byContent.get(contentKey(gone)) : undefined;
  if (successor !== undefined && successor !== idOf(gone)) return `is renamed to ${successor}`;

  const lost = partsOf(gone, path).filter((part) => !keys.has(keyOf(part)));
  return lost.length === 0 ? undefined : `removes ${lost.map(({ phrase }) => `the ${phrase}`).join(", ")}`;
}

/** The parts to name for an element: the outermost elements in it that `nounPhrase` can name, and all resources. */
function partsOf(element: Element, path: CibPath): Part[] {
  const phrase = nounPhrase(
    element,
    path.map(({ name }) => name),
  );
  const inner = element.children.filter((child) => (phrase === undefined ? !isComment(child) : isResource(child)));
  const below = inner.flatMap((child) => partsOf(child, [...path, stepOf(child)]));
  if (phrase === undefined) return below;

  const holder = path.slice(0, -1).findLast(({ name }) => name === "node" || name === "op" || name in NOUNS);
  return [{ phrase, owner: isResource(element) ? "" : (holder?.id ?? "") }, ...below];
}

function nounPhrase(gone: Element, names: readonly string[]): string | undefined {
  const { name, uname, index, target, class: agentClass, "id-ref": shared } = gone.attributes;
  if (shared !== undefined) return `reference to ${shared}`;

  switch (gone.name) {
    case "nvpair":
      return `${Object.entries(OPTION_NOUNS).find(([holder]) => names.includes(holder))?.[1] ?? "option"} ${name}`;
    case "op":
      return `operation ${name}`;
    case "node":
      return `node ${uname ?? idOf(gone)}`;
    case "fencing-level":
      return `fencing level ${index}${target === undefined ? "" : ` of ${target}`}`;
  }

  const noun = gone.name === "primitive" && agentClass === "stonith" ? "fence device" : NOUNS[gone.name];
  return noun && `${noun} ${name ?? idOf(gone)}`;
}
