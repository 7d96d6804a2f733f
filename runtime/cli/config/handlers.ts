// Output and confirmation for `config export`, `types`, `plan` and `apply`.

import { interruptedBy } from "../../client/change/plan.ts";
import type { Preview } from "../../client/change/types.ts";
import type { ConfigurationChange } from "../../client/config/change.ts";
import { exportConfiguration, loadConfiguration } from "../../client/config/file.ts";
import { configurationTypes } from "../../client/config/types.ts";
import type { Session } from "../../client/session.ts";
import { formatVersion } from "../../kernel/cib/version.ts";
import { commandLine } from "../../model/command-line.ts";
import { asLines } from "../../model/one-line.ts";
import { refused } from "../../os/errors.ts";
import { redact } from "../../plugin-host/cib-support.ts";
import { reviewData, reviewLines } from "../commands/plugin/format-review.ts";
import { approverOf, withReview } from "../commands/plugin/install.ts";
import { askYes } from "../confirm.ts";
import { CommandExit } from "../failure.ts";
import { type CliIo, renderOptions } from "../io.ts";
import { applyChange, previewChange, printApplied, renderPreview } from "../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../session.ts";

/**
 * The exit code of `config plan` if the cluster differs. It lets monitoring and CI tell a difference from a failure.
 */
export const DIFFERS = 2;

export async function printFile(io: CliIo, options: SessionOptions, what: "export" | "types"): Promise<void> {
  const text = await withClient(io, options, what === "export" ? exportConfiguration : configurationTypes);
  if (options.json) io.out(`${JSON.stringify({ ok: true, text })}\n`);
  else io.data(text);
}

async function renderRedacted(io: CliIo, { plugins }: ConfigurationChange, preview: Preview) {
  const { lines, data } = await renderPreview(io, preview);
  const { secrets, warnings, dangers = [] } = preview;
  const clean = (texts: readonly string[]): string[] => texts.map((text) => redact(text, secrets));
  const reviews = plugins.flatMap((review) => [...reviewLines(review, { canaryMs: 0 }, renderOptions(io)), ""]);
  return {
    lines: [...reviews, ...warnings, ...clean(lines)],
    data: {
      ...data,
      changes: clean(data.changes),
      warnings,
      ...(dangers.length > 0 && { dangers }),
      ...(plugins.length > 0 && { plugins: plugins.map(reviewData) }),
    },
  };
}

export async function planConfiguration(io: CliIo, options: SessionOptions, file: string): Promise<void> {
  const { data, lines } = await withClient(io, options, (session) => planFile(io, options, session, file));
  io.out(asLines(options.json ? [JSON.stringify({ ok: true, ...data })] : lines));
  if (!data.same) throw new CommandExit(DIFFERS);
}

/** Compares the cluster with the file. Returns the result for --json, and as text. */
export async function planFile(io: CliIo, options: SessionOptions, session: Session, file: string) {
  const change = await loadConfiguration(session, file);
  const preview = await previewChange(io, options, change);
  const { lines, data } = await renderRedacted(io, change, preview);

  const same = preview.edits.length === 0;
  const apply = commandLine("config", "apply", file, ...(session.host === undefined ? [] : ["--host", session.host]));
  return {
    data: { ...data, same, version: preview.version },
    lines: same
      ? [...preview.warnings, `The cluster matches ${file}.`]
      : [...lines, `The cluster differs from ${file}. To apply the file: ${apply}`],
  };
}

export interface ApplyFlags extends ChangeOptions {
  readonly force?: true;
}

export async function applyConfiguration(io: CliIo, options: ApplyFlags, file: string): Promise<void> {
  await withClient(io, options, async (session) => {
    const { applied, data, lines } = await applyFile(io, options, session, file);
    await printApplied(io, options, applied, { data: () => data, lines: () => lines });
  });
}

/** Shows the change, has it confirmed, and commits it. Returns the result for --json, and as text. */
export async function applyFile(io: CliIo, options: ApplyFlags, session: Session, file: string) {
  const change = await loadConfiguration(session, file, { force: options.force === true });
  // Vetoes are checked after the confirmation.
  const preview = await change.preview({ forceSwitchover: true });
  const { lines, data } = await renderRedacted(io, change, preview);
  if (preview.edits.length > 0 && !options.json) io.out(`${lines.join("\n")}\n`);
  await confirmInterruptions(io, options, interruptedBy(preview.actions));

  change.approvePluginsWith(approverOf(io, options));
  const applied = await applyChange(io, { ...options, yes: true }, change).catch((error: unknown) => {
    throw withReview(io, options, error);
  });
  const { changed, version, warnings } = applied;
  return {
    applied,
    data: { ...data, changed, version },
    lines: changed
      ? [`Applied; the configuration is now ${formatVersion(version)}.`]
      : [...warnings, `Nothing to change: the cluster matches ${file}.`],
  };
}

/** Asks before services are interrupted. Unlike other commands, `config apply` also requires --yes in scripts. */
async function confirmInterruptions(
  io: CliIo,
  { yes, json }: ApplyFlags,
  interrupted: readonly string[],
): Promise<void> {
  if (yes || interrupted.length === 0) return;
  const what = `This interrupts ${interrupted.join(", ")}.`;
  if (!io.inIsTerminal || json) {
    throw refused(
      "not-confirmed",
      `Nothing was changed. ${what} There is no terminal to ask, so add --yes if you want that.`,
    );
  }
  if (!(await askYes(io, `${what} Continue?`))) throw refused("not-confirmed", "Nothing was changed.");
}
