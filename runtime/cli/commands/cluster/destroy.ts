// Prompt and output of `systole cluster destroy`.

import { type DestructionPlan, destroyNode } from "../../../client/cluster/destroy/destroy.ts";
import { asLines } from "../../../model/one-line.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { type ChangeOptions, printResult, printUnchanged } from "../../session.ts";

export interface DestroyFlags extends ChangeOptions {
  readonly dir: string;
  readonly keepServices?: true;
}

export async function runDestroy(io: CliIo, flags: DestroyFlags): Promise<void> {
  const destruction = await destroyNode({ directory: flags.dir, keepServices: flags.keepServices });
  if (destruction === undefined)
    return printUnchanged(io, flags, { summary: `There is no node in ${flags.dir}, so nothing was changed.` });

  const { plan } = destruction;
  const subject = `node ${plan.node} of the cluster ${plan.cluster}`;
  const preview = [`To destroy ${subject}:`, ...stepLines(plan)];
  if (flags.plan) return printResult(io, flags, { changed: false, ...plan }, "Nothing was changed.", preview);
  if (!flags.yes) {
    if (io.inIsTerminal) io.err(asLines(preview));
    await askForName(io, "the node's name", plan.node, "Nothing is deleted.", "nothing was changed");
  }

  await destruction.apply();
  const lines = [`Destroyed ${subject}:`, ...stepLines(plan), "To undo this:", ...plan.undo.map((line) => `  ${line}`)];
  const text = "Nothing was deleted: the renamed files still hold the cluster key and the secrets.";
  printResult(io, flags, { changed: true, ...plan }, text, lines);
}

function stepLines({ disablesUnit, moves, leftRunning, keptKeyFile }: DestructionPlan): string[] {
  return [
    ...(disablesUnit ? ["disable the unit systole"] : []),
    ...moves.map(({ from, to, entries }) =>
      entries === undefined ? `rename ${from} to ${to}` : `move Systole's files in ${from} to ${to}`,
    ),
    ...(keptKeyFile === undefined ? [] : [`leave the cluster key in ${keptKeyFile}`]),
    ...(leftRunning.length === 0 ? [] : [`leave running, unmanaged: ${leftRunning.join(", ")}`]),
  ].map((line) => `  ${line}`);
}
