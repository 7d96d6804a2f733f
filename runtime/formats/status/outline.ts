// The nested lists of Pacemaker's text output: a star for each item, and two spaces of indentation for each level.

export type Item = string | List;

export interface List {
  /** Without it, the items are only indented. */
  readonly header: string | undefined;
  readonly items: readonly Item[];
}

/** A list, unless it is empty. */
export function listOf(header: string, items: readonly Item[]): List[] {
  return items.length === 0 ? [] : [{ header, items }];
}

/** Level 0 has no stars. */
export function outlineLines(items: readonly Item[], level = 0): string[] {
  const margin = level === 0 ? "" : `${"  ".repeat(level)}* `;
  return items.flatMap((item) => {
    if (typeof item === "string") return [margin + item];
    const inner = outlineLines(item.items, level + 1);
    return item.header === undefined ? inner : [`${margin}${item.header}:`, ...inner];
  });
}

/** Formats the arguments that are strings as " (a, b)". Empty if there are none. */
export function remarks(...all: readonly (string | false | undefined)[]): string {
  const given = all.filter((remark) => typeof remark === "string");
  return given.length === 0 ? "" : ` (${given.join(", ")})`;
}
