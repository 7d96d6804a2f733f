// Handlers of `cib history`, `cib show` and `cib undo`.

import * as library from "../../../client/cib/history.ts";
import * as undo from "../../../client/cib/undo.ts";
import { formatVersion } from "../../../kernel/cib/version.ts";
import { asLines } from "../../../model/one-line.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { counted } from "../../../model/values/wording.ts";
import { SystoleError } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { applyChange, printApplied } from "../../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../../session.ts";
import { printDryRun, renderDiff } from "./dry-run.ts";

/** Whether an argument of the command line names a change of the history, not a file. */
export function isNumber(argument: string): boolean {
  return /^\d{1,15}$/.test(argument);
}

function numberOf(argument: string): number {
  if (isNumber(argument)) return Number(argument);
  throw new SystoleError("usage", `"${argument}" is not the number of a change. "systole cib history" shows them.`);
}

function limitOf(argument: string): number {
  if (isNumber(argument) && Number(argument) > 0) return Number(argument);
  throw new SystoleError("usage", `"${argument}" is not a number of changes. Give a whole number of at least 1.`);
}

/** Prints the last changes, the newest last. */
export async function showHistory(io: CliIo, options: SessionOptions & { readonly limit: string }): Promise<void> {
  const limit = limitOf(options.limit);
  const changes = await withClient(io, options, (session) => library.readHistory(session, limit));
  if (options.json) io.out(`${JSON.stringify({ ok: true, changes })}\n`);
  else if (changes.length === 0) io.out("The configuration was never changed.\n");
  else io.out(asLines(changes.flatMap(changeLines)));
}

export function changeLines({ number, version, who, why, epochMs, changes }: library.HistoryEntry): string[] {
  const what = counted(changes, "change");
  const when = formatInstant(Math.floor(epochMs / 1000));
  return [
    `${number}  ${when}  ${who}  (${formatVersion(version)}, ${what})`,
    `    ${why === "" ? "no reason given" : why}`,
  ];
}

export async function showChange(io: CliIo, options: SessionOptions, argument: string): Promise<void> {
  const number = numberOf(argument);
  const { entry, before, after } = await withClient(io, options, (session) => library.readChange(session, number));
  const { plain, lines } = renderDiff(io, { before, after });
  if (options.json) io.out(`${JSON.stringify({ ok: true, ...entry, did: plain })}\n`);
  else io.out(asLines([...changeLines(entry), ...lines]));
}

export interface UndoFlags extends ChangeOptions {
  readonly dryRun?: true;
}

export async function undoChange(io: CliIo, options: UndoFlags, argument: string): Promise<void> {
  const number = numberOf(argument);
  await withClient(io, options, async (session) => {
    const change = await undo.undoChange(session, number);
    if (options.dryRun || options.plan) return printDryRun(io, options, change);
    await printApplied(io, options, await applyChange(io, options, change), {
      data: ({ changed, version }) => ({ changed, version }),
      lines: ({ changed, version, summary, notes, warnings }) => [
        ...warnings,
        changed ? `Change ${number} is undone; the configuration is now ${formatVersion(version)}.` : summary,
        ...notes,
      ],
    });
  });
}
