// Handler of `resource restart`: of whole resources, of the instances on one node, or rolling.

import { problemLine } from "../../../advice/problem.ts";
import { denialWarnings } from "../../../client/change/permission.ts";
import { usage } from "../../../client/errors.ts";
import * as control from "../../../client/resources/control.ts";
import type { RollingPreview } from "../../../client/resources/rolling-restart.ts";
import { given } from "../../../kernel/objects.ts";
import type { CliIo } from "../../io.ts";
import { applyOptions, refusalData, runChange, warnOfVeto, withVetoHint } from "../../run-change.ts";
import { selectionOf } from "../../selection.ts";
import { printResult, withClient } from "../../session.ts";
import type { ManyFlags } from "./handlers.ts";

export interface RestartFlags extends ManyFlags {
  readonly ignoreFailedReload?: true;
  readonly rolling?: true;
}

export async function restartResources(io: CliIo, flags: RestartFlags, ids: readonly string[]): Promise<void> {
  if (flags.rolling) return await restartRolling(io, flags, onlyId(flags, ids));

  const selection = selectionOf(ids, flags);
  await runChange(io, flags, (session) => control.restartResources(session, selection, flags), {
    lines: ({ summary, notes }) => [summary, ...notes],
    settledKey: "runs",
  });
}

function onlyId({ all, node, type, tag, wait }: RestartFlags, [id, ...others]: readonly string[]): string {
  if (id === undefined || others.length > 0 || (all ?? node ?? type ?? tag) !== undefined)
    throw usage("--rolling takes one resource, and no --all, --node, --type or --tag.");
  if (wait === false) throw usage("--rolling waits for each instance, so it excludes --no-wait.");
  return id;
}

function restartRolling(io: CliIo, flags: RestartFlags, id: string): Promise<void> {
  return withClient(io, flags, async (session) => {
    const restart = await control.rollingRestart(session, id, given({ ignoreFailedReload: flags.ignoreFailedReload }));

    if (flags.plan) {
      const preview = await restart.preview(applyOptions(io, flags));
      warnOfVeto(io, flags, preview.veto);
      const data = { changed: false, steps: preview.steps, ...refusalData(preview) };
      const lines = [...denialWarnings(preview.denial).map(problemLine), ...(await stepLines(preview.steps))];
      return printResult(io, flags, data, "Nothing was changed (--plan).", lines);
    }

    const result = await withVetoHint(flags, restart.apply(applyOptions(io, flags)));
    printResult(io, flags, { changed: true, ...result }, result.summary);
  });
}

async function stepLines(steps: RollingPreview["steps"]): Promise<string[]> {
  const { plannedLines } = await import("../../../formats/simulate/report.ts");
  return steps.flatMap(({ kind, node, target, actions }, index) => [
    kind === "restart"
      ? `${index + 1}. Restart on ${node}, and wait until it is healthy:`
      : `${index + 1}. Switch over from ${node} to ${target}:`,
    ...plannedLines(actions),
  ]);
}
