// Arguments and output of `systole cluster quorum`.

import {
  changeQuorumMode,
  checkModeOptions,
  type ModeOutlook,
  readQuorumMode,
} from "../../../client/cluster/quorum-mode.ts";
import { usage } from "../../../client/errors.ts";
import { given } from "../../../kernel/objects.ts";
import { quorumModeSchema } from "../../../model/records/quorum.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";
import { readTokenFile } from "./setup.ts";
import { arbiterOf, type ClusterFlags } from "./setup-flags.ts";

export interface QuorumFlags extends SessionOptions, ClusterFlags {
  readonly plan?: true;
  readonly force?: true;
}

const MEANINGS: Readonly<Record<ModeOutlook["mode"], string>> = {
  majority: "only more than half of the votes have quorum",
  fence: "of two nodes, the one that fences the other continues",
  arbiter: "in an even split, the half that gets the arbiter's vote continues",
  "lowest-id": "in an even split, the half with the lowest id continues",
  unfenced: "a node that is alone runs all services, and so does each side of a partition",
  changing: "until the next mode is in effect, only a majority has quorum",
};

export async function runQuorum(io: CliIo, flags: QuorumFlags, name: string | undefined): Promise<void> {
  const mode = quorumModeSchema.enum.find((known) => known === name);
  if (mode !== name) throw usage(`Unknown quorum mode "${name}". Use one of ${quorumModeSchema.enum.join(", ")}.`);

  const { plan, force, arbiterTokenFile } = flags;
  const token = arbiterTokenFile === undefined ? undefined : await readTokenFile(io, arbiterTokenFile);
  const options = given({ plan, force, arbiter: arbiterOf(flags, token?.trim()) });
  checkModeOptions(mode, options);

  if (mode === undefined) {
    const outlook = await withClient(io, flags, readQuorumMode);
    const pending = outlook.wanted === undefined ? [] : [`The change to ${outlook.wanted} is not finished.`];
    return printResult(io, flags, outlook, [...outlookLines("is", outlook), ...pending].join("\n"));
  }

  const change = await withClient(io, flags, (session) => changeQuorumMode(session, mode, options));
  const notes = plan ? ["Nothing was changed."] : change.absent.map((node) => `${node} follows when it returns.`);
  printResult(io, flags, change, [...outlookLines(plan ? "would be" : "is now", change), ...notes].join("\n"));
}

function outlookLines(verb: string, { mode, losses }: ModeOutlook): string[] {
  return [
    `The quorum mode ${verb} ${mode}: ${MEANINGS[mode]}.`,
    ...losses.map(({ node, failsOver, isUnknown, text }) => {
      const outcome = failsOver ? "services fail over" : "nothing fails over";
      return `  If ${node} is lost, ${isUnknown ? "the outcome is unknown" : outcome}. ${text}`;
    }),
  ];
}
