// Reads parameters as they are written, whatever rule or score decides which value counts. When a plugin renames a
// parameter, every written occurrence is affected.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { stepTo } from "../edits/plan.ts";
import { referencedIds } from "../records/agent-written.ts";

/** The names of all parameters of these elements, with id-refs followed. */
export function writtenNames(owners: readonly Element[], byId: (id: string) => Element | undefined): string[] {
  const resolve = (one: Element): Element => byId(one.attributes["id-ref"] ?? "") ?? one;
  const sets = owners.flatMap((owner) => childrenNamed(owner, "instance_attributes").map(resolve));
  const pairs = sets.flatMap((set) => childrenNamed(set, "nvpair").map(resolve));
  return [...new Set(pairs.flatMap(({ attributes }) => attributes["name"] ?? []))];
}

export interface OwnPair {
  readonly pair: Element;
  readonly path: CibPath;
  /** The id of the resource, template or alert that has the parameter. */
  readonly user: string;
}

/**
 * The parameters of the resources and alerts that use a plugin (`isUser`), except parameters that are shared by
 * reference.
 */
export function ownPairs(cib: Element, isUser: (element: Element) => boolean): OwnPair[] {
  const configuration = childNamed(cib, "configuration");
  const shared = referencedIds(configuration);
  const isOwn = ({ attributes }: Element): boolean => !shared.has(attributes["id"] ?? "");
  const templates = childrenNamed(childNamed(configuration, "resources"), "template").filter(isUser);
  const usesPlugin = (one: Element): boolean =>
    isUser(one) || templates.some(({ attributes }) => attributes["id"] === one.attributes["template"]);

  const below = (parent: Element, above: CibPath, outer: string | undefined): OwnPair[] => {
    const path = [...above, stepTo(parent)];
    const user = outer ?? (usesPlugin(parent) ? parent.attributes["id"] : undefined);
    if (user !== undefined && ["instance_attributes", "operations"].includes(parent.name) && !isOwn(parent)) return [];
    if (parent.name !== "instance_attributes") return parent.children.flatMap((child) => below(child, path, user));

    const pairs = childrenNamed(parent, "nvpair").filter(isOwn);
    return user === undefined ? [] : pairs.map((pair) => ({ pair, path: [...path, stepTo(pair)], user }));
  };
  const sections = ["resources", "alerts"].flatMap((section) => childrenNamed(configuration, section));
  return sections.flatMap((section) => below(section, [{ name: "configuration" }], undefined));
}
