// Lists the files that the resources of a configuration own.

import type { Element } from "../../kernel/cib/element.ts";
import { flatMap, memoize, NONE } from "../../kernel/objects.ts";
import { idOf } from "../cib/elements.ts";
import { configSection } from "../cib/sections.ts";
import { fileOf, isNodeParameter, type OwnedFile, parameterOf } from "./parameters.ts";

export interface ResourceFile extends OwnedFile {
  readonly resource: string;
}

/** A node parameter, wherever it is written. */
export interface WrittenPair {
  readonly name: string;
  readonly value: string;
  readonly set: Element;
  /** The element that has the set. */
  readonly owner: Element;
}

/** Cached by element, because a change replaces few of them. */
export const nodeParametersIn = memoize((owner: Element): readonly WrittenPair[] =>
  flatMap(owner.children, (set) => {
    if (set.name !== "instance_attributes") return set.children.length === 0 ? NONE : nodeParametersIn(set);
    return flatMap(set.children, ({ attributes: { name = "", value = "" } }) =>
      isNodeParameter(name) ? [{ name, value, set, owner }] : NONE,
    );
  }),
);

const filesOfResources = memoize((resources: Element): readonly ResourceFile[] =>
  nodeParametersIn(resources).flatMap(({ name, value, owner }) => {
    const file = fileOf(name, value);
    return file === undefined ? [] : { ...file, resource: idOf(owner) };
  }),
);

/** In document order. The list stays the same object while the resources do. */
export function ownedFiles(cib: Element): readonly ResourceFile[] {
  const resources = configSection(cib, "resources");
  return resources === undefined ? NONE : filesOfResources(resources);
}

/** The files of `after` that are new, or differ in content, owner or mode. */
export function changedFiles(before: Element, after: Element): ResourceFile[] {
  const [present, wanted] = [ownedFiles(before), ownedFiles(after)];
  if (present === wanted) return [];

  const known = new Set(present.map((file) => parameterOf(file).join()));
  return wanted.filter((file) => !known.has(parameterOf(file).join()));
}

export function hasNodeParameters(cib: Element): boolean {
  const resources = configSection(cib, "resources");
  return resources !== undefined && nodeParametersIn(resources).length > 0;
}
