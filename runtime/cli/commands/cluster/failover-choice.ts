// Asks the operator of `systole cluster init` how two nodes should fail over, unless the flags have decided it.

import { FAILOVER_CHOICES } from "../../../client/cluster/failover-choices.ts";
import type { Setting } from "../../../client/cluster/settings.ts";
import { usage } from "../../../client/errors.ts";
import type { CliIo } from "../../io.ts";
import type { ClusterFlags } from "./setup-flags.ts";

export interface ChoiceFlags extends ClusterFlags {
  readonly unfenced?: true;
  readonly start: boolean;
  readonly json?: true;
}

export function hasChosen({ twoNode, arbiter, unfenced }: ChoiceFlags, settings: readonly Setting[]): boolean {
  return (
    twoNode === true || unfenced === true || arbiter !== undefined || settings.some(({ path }) => path[0] === "quorum")
  );
}

/** Returns the flags with the answer added. Only an operator at a terminal who has not chosen yet is asked. */
export async function withChoice<Flags extends ChoiceFlags>(
  io: CliIo,
  flags: Flags,
  settings: readonly Setting[],
): Promise<Flags> {
  if (flags.unfenced && !flags.start)
    throw usage('--unfenced needs a running node. With --no-start, run "systole cluster unfenced on" after the start.');
  if (hasChosen(flags, settings) || !flags.start || flags.json || !io.inIsTerminal || !io.outIsTerminal) return flags;

  const items = FAILOVER_CHOICES.map(({ name, consequence }, at) => `  ${at + 1}. ${name}. ${consequence}\n`);
  io.out(`Two nodes fail over only with one of these:\n${items.join("")}`);
  const answer =
    (await io.ask("Choose 1, 2 or 3, or press Enter for a cluster of three or more nodes: "))?.trim() ?? "";
  if (answer === "") return flags;

  switch (FAILOVER_CHOICES[Number(answer) - 1]?.flags) {
    case "--two-node":
      return { ...flags, twoNode: true };
    case "--unfenced":
      return { ...flags, unfenced: true };
    case "--arbiter URL":
      throw usage("Start the arbiter first (docs/operate/quorum.md), then run this command with --arbiter URL.");
    case undefined:
      throw usage(`"${answer}" is not one of the choices.`);
  }
}
