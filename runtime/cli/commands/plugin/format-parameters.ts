// Formats the differences between the parameters of two versions of a plugin.

import type { ParameterChange } from "../../../client/plugins/parameter-changes.ts";
import { oneLine } from "../../../model/one-line.ts";
import { abridged } from "../../../model/values/wording.ts";
import { columns, type RenderOptions, span } from "../../render/text.ts";

/** How many affected ids a line names. --json has all of them. */
const MAX_NAMED = 8;

const TEXTS: Readonly<Record<ParameterChange["change"], (before: string, after: string) => string>> = {
  added: (_, type) => `added (${type})`,
  removed: () => "removed",
  renamed: (before) => `renamed, was ${before}`,
  deprecated: (_, advice) => `deprecated: ${advice}`,
  required: () => "now required",
  optional: () => "now optional",
  secret: () => "now a secret",
  "not-secret": () => "NO LONGER A SECRET: its value is not redacted",
  type: (before, after) => `type ${after}, was ${before}`,
  default: (before, after) => `default ${after}, was ${before}`,
  limits: (before, after) => `limits: ${after}; were: ${before}`,
};

/** The lines about the changed parameters. Empty if the parameters are the same. */
export function parameterChangeLines(
  changes: readonly ParameterChange[] | undefined,
  options: RenderOptions,
): string[] {
  if (changes === undefined)
    return ["The parameters were not compared: one of the versions cannot be loaded on this node."];
  if (changes.length === 0) return [];

  const rows = changes.map(({ name, change, before = "none", after = "none", affected }) => [
    span(change === "added" ? "+" : change === "removed" ? "-" : "~"),
    span(oneLine(name)),
    span(oneLine(TEXTS[change](before || '""', after || '""')), change === "not-secret" ? "warn" : "plain"),
    span(affectedText(affected), "warn"),
  ]);
  return ["Its parameters change:", ...columns(rows, "  ", options)];
}

function affectedText(ids: readonly string[]): string {
  return ids.length === 0 ? "" : `affects ${abridged(ids, MAX_NAMED)}`;
}
