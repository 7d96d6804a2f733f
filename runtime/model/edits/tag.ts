// Edits for the `tag` commands. Constraints and commands accept a tag in place of a resource.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { idOf } from "../cib/elements.ts";
import { configSection } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { refusedId } from "./new-elements.ts";
import { type EditResult, findResource, plan, type Refused, stepTo } from "./plan.ts";
import { constraintsOn } from "./references.ts";

const TAGS: CibPath = [{ name: "configuration" }, { name: "tags" }];

export function tagsOf(cib: Element): ReadonlyMap<string, readonly string[]> {
  const tags = childrenNamed(configSection(cib, "tags"), "tag");
  return new Map(tags.map((tag) => [idOf(tag), childrenNamed(tag, "obj_ref").map(idOf)]));
}

export function findTag(cib: Element, name: string): { readonly members: readonly string[] } | Refused {
  const tags = tagsOf(cib);
  const members = tags.get(name);
  if (members !== undefined) return { members };
  const names = [...tags.keys()];
  const list = names.length === 0 ? ' "systole tag add" makes one.' : ` The tags are ${names.join(", ")}.`;
  return { refused: `There is no tag "${name}".${didYouMean(name, names) || list}` };
}

export function addToTag(cib: Element, name: string, ids: readonly string[]): EditResult {
  const before = tagsOf(cib).get(name);
  const refusal = before === undefined ? refusedId(cib, name, "tag") : undefined;
  if (refusal !== undefined) return refusal;
  for (const id of ids) {
    const place = findResource(cib, id);
    if ("refused" in place) return place;
  }
  const members = [...new Set([...(before ?? []), ...ids])];
  if (members.length === before?.length) return plan([], `The tag "${name}" already contains ${members.join(", ")}.`);
  return plan([put(name, members)], `The tag "${name}" now contains ${members.join(", ")}.`);
}

/** Deletes the tag if `ids` is empty or no member remains. */
export function removeFromTag(cib: Element, name: string, ids: readonly string[]): EditResult {
  const tag = findTag(cib, name);
  if ("refused" in tag) return tag;
  const unknown = ids.find((id) => !tag.members.includes(id));
  if (unknown !== undefined) {
    const hint = didYouMean(unknown, tag.members) || ` It contains ${tag.members.join(", ")}.`;
    return { refused: `The tag "${name}" does not contain "${unknown}".${hint}` };
  }
  const left = ids.length === 0 ? [] : tag.members.filter((id) => !ids.includes(id));
  if (left.length > 0) return plan([put(name, left)], `The tag "${name}" now contains ${left.join(", ")}.`);
  const needed = constraintsOn(cib, name);
  if (needed.length > 0) {
    const text = `Constraints name the tag "${name}": ${needed.join(", ")}. Remove them first: systole constraint remove ${needed[0]}`;
    return { refused: text, code: "needed" };
  }
  const path = [...TAGS, stepTo(element("tag", { id: name }))];
  return plan([{ edit: "delete", path }], `The tag "${name}" is removed. The resources stay as they are.`);
}

function put(name: string, members: readonly string[]) {
  const refs = members.map((id) => element("obj_ref", { id }));
  return { edit: "put", parent: TAGS, element: element("tag", { id: name }, refs) } as const;
}
