// Runs a change of the client library for a command: --plan, --yes, --wait and --json.

import type { Change } from "../client/change/change.ts";
import { formatInterruption } from "../client/change/downtime.ts";
import type { Applied, ApplyOptions, FileDifference, Impact, Plan, Preview } from "../client/change/types.ts";
import { isVeto } from "../client/change/veto.ts";
import type { Session } from "../client/session.ts";
import { childNamed } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { PLAN_UNKNOWN } from "../model/acl/partial.ts";
import { SystoleError } from "../os/errors.ts";
import { askYes, countDown } from "./confirm.ts";
import { type CliIo, renderOptions } from "./io.ts";
import { describeChanges } from "./render/changes.ts";
import { type ChangeOptions, printResult, withClient } from "./session.ts";

/** A command's deviations from the standard output. */
export interface ChangeView {
  readonly lines?: (applied: Applied) => readonly string[];
  /** The --json document. */
  readonly data?: (applied: Applied) => object;
  /** The --json member for the result of --wait. Default: `now`. */
  readonly settledKey?: string;
  /** A line below the result of --wait. */
  readonly next?: string;
}

export function runChange(
  io: CliIo,
  flags: ChangeOptions,
  create: (session: Session) => Change | Promise<Change>,
  view?: ChangeView,
): Promise<void> {
  // A change waits for its own goal, also below a parent command that has `withIdleWait`.
  return withClient(io, { ...flags, awaitsIdle: false }, async (session) => {
    const change = await create(session);
    if (flags.plan) await printPreview(io, flags, change);
    else await printApplied(io, flags, await applyChange(io, flags, change), view);
  });
}

/**
 * The client library's options for these flags. An operator at a terminal is asked for confirmation; scripts are not.
 */
export function applyOptions(io: CliIo, flags: ChangeOptions): ApplyOptions {
  const { reason, acceptLoss, yes, json, forceSwitchover } = flags;
  const isInteractive = io.inIsTerminal && io.outIsTerminal && !yes && !json;
  const confirm = isInteractive ? (impact: Impact) => confirmImpact(io, impact) : undefined;
  return {
    ...given({ reason, acceptLoss, forceSwitchover, confirm }),
    onDanger: async (dangers) => {
      printDangers(io, dangers);
      if (isInteractive) await countDown(io);
    },
    // A getter, because reading the signal takes over Ctrl-C. Until the wait begins, Ctrl-C simply ends the command.
    get signal() {
      return io.interrupted();
    },
    onProgress: ({ kind, text }) => {
      if (json && kind !== "warning") return;
      if (kind === "step") io.out(`${text}\n`);
      else io.err(`${text}\n`);
    },
  };
}

export function printDangers(io: CliIo, dangers: readonly string[]): void {
  for (const text of dangers) io.err(`Warning: ${text}\n`);
}

async function confirmImpact(io: CliIo, { actions, interruptions }: Impact): Promise<boolean> {
  const { plannedLines } = await import("../formats/simulate/report.ts");
  const lines = ["This interrupts services:", ...plannedLines(actions), ...interruptions.map(formatInterruption)];
  io.err(`${lines.join("\n")}\n`);
  return askYes(io, "Continue?");
}

export function applyChange(io: CliIo, flags: ChangeOptions, change: Change): Promise<Applied> {
  return withVetoHint(flags, change.apply(applyOptions(io, flags)));
}

/** Adds the flag that overrides a veto to its error. */
export function withVetoHint<T>(flags: ChangeOptions, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw error instanceof SystoleError && isVeto(error)
      ? new SystoleError(error.code, formatVeto(flags, error), { details: error.details, data: error.data })
      : error;
  });
}

function formatVeto({ forceFlag = "--force-switchover" }: ChangeOptions, { message, data }: SystoleError): string {
  return `${message} To go ahead without this check, at the risk of ${data["risk"]}, add ${forceFlag}.`;
}

/** Prints the result of a change. With --wait, also waits until the cluster has carried the change out. */
export async function printApplied(
  io: CliIo,
  flags: ChangeOptions,
  applied: Applied,
  view: ChangeView = {},
): Promise<void> {
  const { changed, summary, notes, version, warnings, deferred } = applied;
  const data = view.data?.(applied) ?? { changed, summary, notes, version, ...(warnings.length > 0 && { warnings }) };
  const lines = view.lines?.(applied) ?? [...warnings, summary, ...notes];
  if (!flags.wait)
    return printResult(
      io,
      flags,
      { ...data, ...(deferred.length > 0 && { deferred }) },
      [...lines, ...deferred].join("\n"),
    );
  if (!flags.json) io.out(`${lines.join("\n")}\n`);
  const result = await applied.settled(applyOptions(io, flags));
  const text = view.next === undefined ? result : `${result}\n${view.next}`;
  printResult(io, flags, { ...data, [view.settledKey ?? "now"]: result }, text);
}

export async function printPreview(io: CliIo, flags: ChangeOptions, change: Change): Promise<void> {
  const preview = await previewChange(io, flags, change);
  const { edits, summary, warnings, version, interruptions, cautions: notes = [] } = preview;
  const { lines, data } = await renderPreview(io, preview);
  const report = { ...data, interruptions, changed: false, version, ...(notes.length > 0 && { notes }) };
  const shown = edits.length === 0 ? [summary] : lines;
  printResult(io, flags, report, "Nothing was changed (--plan).", [...warnings, ...notes, ...shown]);
}

/** Previews a change, and prints its dangers. A veto is only a warning here, and the plan is still shown. */
export async function previewChange(io: CliIo, flags: ChangeOptions, change: Change): Promise<Preview> {
  const preview = await change.preview(applyOptions(io, flags));
  printDangers(io, preview.dangers ?? []);
  warnOfVeto(io, flags, preview.veto);
  return preview;
}

export function warnOfVeto(io: CliIo, flags: ChangeOptions, veto: SystoleError | undefined): void {
  if (veto !== undefined) io.err(`This change would be refused: ${formatVeto(flags, veto)}\n`);
}

/** The --json member that says why the previewed change would be refused. The preview itself has succeeded. */
export function refusalData({ denial, veto }: Pick<Preview, "denial" | "veto">) {
  if (denial !== undefined) return { refusal: { code: "not-allowed", message: denial } };
  return veto && { refusal: { code: veto.code, message: veto.message } };
}

export async function renderPreview(io: CliIo, preview: Preview) {
  const { diff, before, actions, alreadyPlanned, interruptions, isUnknown, problems, files } = preview;
  const changes = describeChanges(diff, childNamed(before, "configuration"), renderOptions(io));
  return {
    lines: [
      ...changes.lines,
      ...(files ?? []).flatMap(fileLines),
      ...(await planLines(preview)),
      ...interruptions.map(formatInterruption),
    ],
    data: {
      changes: changes.plain,
      actions,
      alreadyPlanned,
      ...given({ isUnknown, files }),
      ...refusalData(preview),
      ...(problems.length > 0 && { problems }),
    },
  };
}

export function fileLines({ path, lines }: FileDifference): string[] {
  return [`${path}:`, ...lines.map((line) => `  ${line}`)];
}

export async function planLines({
  actions,
  alreadyPlanned,
  deferred,
  probesPending,
  isUnknown,
}: Plan): Promise<string[]> {
  if (isUnknown) return [PLAN_UNKNOWN];

  const { plannedLines } = await import("../formats/simulate/report.ts");
  return [
    ...(actions.length === 0 ? ["No actions are planned."] : ["What follows:", ...plannedLines(actions)]),
    ...(alreadyPlanned.length === 0 ? [] : ["Under way or planned already:", ...plannedLines(alreadyPlanned)]),
    ...deferred,
    ...(probesPending ? ["Probes are pending. What they find may change this plan."] : []),
  ];
}
