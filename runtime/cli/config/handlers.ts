// Output and confirmation for `config export`, `types`, `plan` and `apply`.

import { interruptedBy } from "../../client/change/plan.ts";
import type { Preview } from "../../client/change/types.ts";
import type { ConfigurationChange } from "../../client/config/change.ts";
import { exportConfiguration, loadConfiguration } from "../../client/config/file.ts";
import { configurationTypes } from "../../client/config/types.ts";
import { formatVersion } from "../../kernel/cib/version.ts";
import { refused } from "../../os/errors.ts";
import { redact } from "../../plugin-host/cib-support.ts";
import { reviewData, reviewLines } from "../commands/plugin/format-review.ts";
import { approverOf, withReview } from "../commands/plugin/install.ts";
import { askYes } from "../confirm.ts";
import { CommandExit } from "../failure.ts";
import { type CliIo, renderOptions } from "../io.ts";
import { applyChange, previewChange, printApplied, renderPreview } from "../run-change.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../session.ts";

/**
 * The exit code of `config plan` if the cluster differs. It lets monitoring and CI tell a difference from a failure.
 */
const DIFFERS = 2;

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
  const { change, preview } = await withClient(io, options, async (session) => {
    const loaded = await loadConfiguration(session, file);
    return { change: loaded, preview: await previewChange(io, options, loaded) };
  });
  const { lines, data } = await renderRedacted(io, change, preview);
  const isSame = preview.edits.length === 0;
  const text = isSame
    ? `The cluster matches ${file}.`
    : `The cluster differs from ${file}. To apply the file: systole config apply ${file}`;
  printResult(
    io,
    options,
    { ...data, same: isSame, version: preview.version },
    text,
    isSame ? preview.warnings : lines,
  );
  if (!isSame) throw new CommandExit(DIFFERS);
}

export interface ApplyFlags extends ChangeOptions {
  readonly force?: true;
}

export async function applyConfiguration(io: CliIo, options: ApplyFlags, file: string): Promise<void> {
  await withClient(io, options, async (session) => {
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
    await printApplied(io, options, applied, {
      data: ({ changed, version }) => ({ ...data, changed, version }),
      lines: ({ changed, version, warnings }) =>
        changed
          ? [`Applied; the configuration is now ${formatVersion(version)}.`]
          : [...warnings, `Nothing to change: the cluster matches ${file}.`],
    });
  });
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
