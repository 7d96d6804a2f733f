// Carries a change from a user's view over to the whole CIB, so that what the user could not see is neither deleted nor
// overwritten. The view is the part of the CIB that the user's ACLs allow to read (rights.ts). Children are matched by
// their sibling key (writes.ts): their name, id and order.

import { childrenNamed, type Element, sameAttributes, sameElement } from "../../kernel/cib/element.ts";
import { append } from "../../kernel/objects.ts";
import type { Rights } from "./rights.ts";
import { siblingKeys } from "./writes.ts";

/**
 * `wanted` is a changed copy of `rights.view()`. Returns it with the hidden parts in their places.
 * Undefined if it writes to a hidden element, even the same values: otherwise a user could test guesses.
 */
export function withHiddenParts(rights: Rights, wanted: Element): Element | undefined {
  const view = rights.view();
  if (view === undefined) return undefined;
  if (sameElement(view, wanted)) return rights.element;
  if (rights.access === "deny" && !sameAttributes(view, wanted)) return undefined;
  if (repeatsHiddenOption(rights.element, view, wanted)) return undefined;

  const { shown, hiddenAfter } = splitChildren(rights, new Set(siblingKeys(wanted.children)));
  const hiddenKeys = new Set(siblingKeys([...hiddenAfter.values()].flat()));
  const children = [...(hiddenAfter.get(undefined) ?? [])];
  for (const [at, key] of siblingKeys(wanted.children).entries()) {
    const present = shown.get(key);
    const child = wanted.children[at];
    if (child === undefined || (present === undefined && hiddenKeys.has(key))) return undefined;
    const whole = present === undefined ? child : withHiddenParts(present, child);
    if (whole === undefined) return undefined;
    children.push(whole, ...(hiddenAfter.get(key) ?? []));
  }

  const { attributes } = rights.access === "deny" ? rights.element : wanted;
  return { name: wanted.name, attributes, children };
}

/**
 * Whether `wanted` adds an option whose name a hidden pair has. Of two pairs with one name, the hidden pair could stay
 * in effect, or be overridden.
 */
function repeatsHiddenOption(whole: Element, view: Element, wanted: Element): boolean {
  const stored = new Set(optionKeys(whole));
  const shown = new Set(optionKeys(view));
  return optionKeys(wanted).some((key) => stored.has(key) && !shown.has(key));
}

function optionKeys({ children }: Element): string[] {
  return children.flatMap((set) =>
    childrenNamed(set, "nvpair").flatMap(({ attributes: { name } }) =>
      name === undefined ? [] : `${set.name} ${name}`,
    ),
  );
}

/**
 * Splits the children into the visible ones, by sibling key, and the hidden ones. Each hidden child is filed under the
 * key of its nearest earlier sibling that is in `kept`, so that it returns to the same position.
 */
function splitChildren({ children }: Rights, kept: ReadonlySet<string>) {
  const visible = children.filter((child) => child.view() !== undefined);
  const keys = siblingKeys(visible.map(({ element }) => element));
  const shown = new Map<string, Rights>();
  const hiddenAfter = new Map<string | undefined, Element[]>();

  let anchor: string | undefined;
  for (const child of children) {
    const key = child === visible[shown.size] ? keys[shown.size] : undefined;
    if (key !== undefined) shown.set(key, child);
    else append(hiddenAfter, anchor, child.element);
    if (key !== undefined && kept.has(key)) anchor = key;
  }
  return { shown, hiddenAfter };
}
