// Output of --plan and --dry-run for the commands that replace the whole configuration.

import { problemLine } from "../../../advice/problem.ts";
import type { Change } from "../../../client/change/change.ts";
import { denialWarnings } from "../../../client/change/permission.ts";
import type { CibPair } from "../../../client/change/types.ts";
import { diffElements } from "../../../kernel/cib/diff.ts";
import { childNamed } from "../../../kernel/cib/element.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { describeChanges } from "../../render/changes.ts";
import { previewChange, renderPreview } from "../../run-change.ts";
import { type ChangeOptions, printResult } from "../../session.ts";

export function renderDiff(io: CliIo, { before, after }: CibPair) {
  const [old, next] = [before, after].map((cib) => childNamed(cib, "configuration"));
  return describeChanges(old && next ? diffElements(old, next) : [], old, renderOptions(io));
}

export async function printDryRun(io: CliIo, flags: ChangeOptions, change: Change, warnings?: readonly string[]) {
  const draft = await change.draft();
  const diff = renderDiff(io, draft);
  const preview = flags.plan && draft.edits.length > 0 ? await previewChange(io, flags, change) : undefined;
  const { lines, data } = preview ? await renderPreview(io, preview) : { lines: diff.lines, data: {} };
  const report = { changes: diff.plain, warnings, ...data, interruptions: preview?.interruptions };
  const text = `Nothing was changed (${flags.plan ? "--plan" : "--dry-run"}).`;
  const shown = [...(warnings ?? []), ...denialWarnings(preview?.denial).map(problemLine), ...lines];
  printResult(io, flags, { ...report, changed: false, version: draft.version }, text, shown);
}
