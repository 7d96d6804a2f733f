// `systole upgrade check`: prints the findings, and the next step.

import { checkUpgrade, type UpgradeOptions } from "../../../client/upgrade/check.ts";
import type { UpgradeReport } from "../../../client/upgrade/types.ts";
import { refused } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";
import { exitDespitePlugins } from "../node/check.ts";

const LABELS = { blocker: "Blocker", warning: "Warning", unchecked: "Not checked" };

export async function runCheck(io: CliIo, options: SessionOptions & UpgradeOptions): Promise<void> {
  const report = await withClient(io, options, (session) => checkUpgrade(session, options));

  const lines = report.findings.flatMap(({ severity, text, command }) => [
    ...`${LABELS[severity]}: ${text}`.split("\n"),
    ...(command === undefined ? [] : [`    ${command}`]),
  ]);
  if (report.remaining.length > 0) lines.push(`Not upgraded to ${report.release} yet: ${report.remaining.join(", ")}.`);
  printResult(io, options, report, verdictOf(report), lines);

  exitDespitePlugins(io);
  if (!report.ok) throw refused("findings", "");
}

function verdictOf({ ok, node, release, remaining }: UpgradeReport): string {
  if (!ok) return `Do not restart ${node} yet. Resolve the blockers, and check again.`;
  if (remaining.length === 0) return `All nodes run ${release}.`;
  if (!remaining.includes(node)) return `${node} runs ${release}. Continue on the next node.`;
  return `${node} is ready: systole stop --keep-services && systemctl start systole && systole cluster wait`;
}
