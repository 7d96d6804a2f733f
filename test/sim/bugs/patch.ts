// A source patch. It keeps the original code, and adds faulty code that runs only while a condition holds.

import assert from "node:assert/strict";

export interface Patch {
  /** Relative to runtime/. */
  readonly file: string;
  /**
   * Text that occurs once in the file. A space matches any white space. If « and » mark a part, that is the target, and
   * the rest only locates it.
   */
  readonly anchor: string;
  /** It sees the names at its place, and the exports of faulty.ts as `faulty`. One line, to preserve line numbers. */
  readonly code: string;
  readonly kind: "expression" | "statements";
}

/** Evaluates `code` instead of the target, which is a whole expression. `$&` stands for the target. */
export const replace = (file: string, anchor: string, code: string): Patch => ({
  file,
  anchor,
  code,
  kind: "expression",
});

/** Runs the statements of `code` before the target. */
export const insert = (file: string, anchor: string, code: string): Patch => ({
  file,
  anchor,
  code,
  kind: "statements",
});

function anchorPattern(anchor: string): RegExp {
  const marked = anchor.includes("«") ? anchor : `«${anchor}»`;
  const escaped = marked.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&").replaceAll(" ", "\\s+");
  return new RegExp(`(${escaped.replace(/[«»]/g, ")(")})`, "g");
}

export function applyPatch(source: string, { file, anchor, code, kind }: Patch, condition: string): string {
  const pattern = anchorPattern(anchor);
  const count = source.match(pattern)?.length ?? 0;
  assert.ok(count === 1, `runtime/${file} has ${count} matches of "${anchor}". Adapt that patch in test/sim/bugs/.`);

  return source.replace(pattern, (_match, before: string, target: string, after: string) => {
    if (kind === "statements") return `${before}if (${condition}) { ${code} } ${target}${after}`;
    return `${before}(${condition} ? (${code.replaceAll("$&", () => `(${target})`)}) : ${target})${after}`;
  });
}
