// Carries a change from a redacted CIB over to the real one, so that no placeholder replaces a secret.

import { type Element, sameAttributes, sameElement } from "../../kernel/cib/element.ts";
import { BLOT } from "../secrets.ts";
import { siblingKeys } from "./writes.ts";

/**
 * Returns `wanted` with the real secrets. `wanted` is a changed copy of `shown`, which is `real` redacted. Undefined if
 * `wanted` changes or adds an element with a placeholder.
 */
export function withSecrets(real: Element, shown: Element, wanted: Element): Element | undefined {
  if (sameElement(shown, wanted)) return real;
  const isUnchanged = sameAttributes(shown, wanted);
  if (!isUnchanged && hasPlaceholder({ ...wanted, children: [] })) return undefined;

  const reals = childrenByKey(real);
  const showns = childrenByKey(shown);
  const children: Element[] = [];
  for (const [key, child] of childrenByKey(wanted)) {
    const before = reals.get(key);
    const redacted = showns.get(key);
    const restored = before && redacted ? withSecrets(before, redacted, child) : child;
    if (restored === undefined || (redacted === undefined && hasPlaceholder(child))) return undefined;
    children.push(restored);
  }

  // The redaction leaves some elements out. They keep their positions.
  for (const [at, [key, child]] of [...reals].entries()) if (!showns.has(key)) children.splice(at, 0, child);
  return { name: wanted.name, attributes: isUnchanged ? real.attributes : wanted.attributes, children };
}

function childrenByKey({ children }: Element): Map<string, Element> {
  const keys = siblingKeys(children);
  return new Map(children.map((child, at) => [keys[at] ?? "", child]));
}

function hasPlaceholder({ attributes, children }: Element): boolean {
  return attributes["value"]?.includes(BLOT) === true || children.some(hasPlaceholder);
}
