// Maps elements to their source lines, for error messages.

import type { Element } from "../../kernel/cib/element.ts";

const PART =
  /<!--[\s\S]*?-->|<!\[CDATA\[[\s\S]*?\]\]>|<\?[\s\S]*?\?>|<([A-Za-z_][\w.:-]*)(?:[^"'>]|"[^"]*"|'[^']*')*>/g;

/** The 1-based line on which each opening tag ends. `tree` must be the first element of its name in the document. */
export function elementLines(tree: Element, text: string): Map<Element, number> {
  const tagLines: number[] = [];
  let line = 1;
  let place = 0;
  let inside = false;
  for (const part of text.matchAll(PART)) {
    const name = part[1];
    if (name === undefined) continue;
    inside ||= name === tree.name;
    if (!inside) continue;
    const end = part.index + part[0].length;
    for (; place < end; place += 1) if (text.charCodeAt(place) === 10) line += 1;
    tagLines.push(line);
  }
  const lines = new Map<Element, number>();
  const visit = (element: Element): void => {
    lines.set(element, tagLines[lines.size] ?? 0);
    for (const child of element.children) visit(child);
  };
  visit(tree);
  return lines;
}
