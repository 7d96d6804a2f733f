// Renders a configuration diff, one line per added, removed or modified element.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibChange } from "../../kernel/messages.ts";
import { diffLine, diffLineText } from "../../model/diff-lines.ts";
import { line, type RenderOptions, span } from "./text.ts";

const MAX_LINES = 60;
const TONES = { added: "good", removed: "bad", changed: "warn" } as const;

/** Returns the lines both coloured and plain. `before` supplies the old values. */
export function describeChanges(
  changes: readonly CibChange[],
  before: Element | undefined,
  options: RenderOptions,
): { readonly lines: string[]; readonly plain: string[] } {
  const described = changes.map((change) => diffLine(change, before, changes));
  // The lines are not cut to the terminal's width, because users decide by them.
  const uncut = { ...options, width: Number.POSITIVE_INFINITY };
  const lines = described
    .slice(0, MAX_LINES)
    .map((entry) => line([span(diffLineText(entry), TONES[entry.kind])], uncut));
  if (described.length > MAX_LINES) lines.push(`and ${described.length - MAX_LINES} further changes`);
  return { lines, plain: described.map(diffLineText) };
}
