// Output of `systole compare`: the differences of each service between two nodes.

import { comparisonProblems } from "../../../advice/checks/evidence.ts";
import { needsAction } from "../../../advice/problem.ts";
import type { Comparison } from "../../../advice/standbys/comparisons.ts";
import {
  acceptDifferences,
  type ComparisonReport,
  compareFiles,
  type IntendedDifferences,
} from "../../../client/diagnostics/compare.ts";
import { commandLine } from "../../../model/command-line.ts";
import { asLines } from "../../../model/one-line.ts";
import { abridged, counted } from "../../../model/values/wording.ts";
import { refused } from "../../../os/errors.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { type RenderOptions, wrap } from "../../render/text.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, withClient } from "../../session.ts";

const MAX_NAMES = 8;
const TONES = { fault: "bad", difference: "warn", accepted: "dim" } as const;
/** Codes of differences for which the output suggests neither --accept nor --ignore. */
const HAS_NO_FLAG: readonly string[] = ["damaged", "user", "group", "image", "device"];
/** For each severity: the text before the suggested command, and that command's flag. */
const REMEDIES = [
  ["fault", "Repair each fault. If a node does not need the file", "--ignore"],
  ["difference", "If a difference is intended", "--accept"],
] as const;
const REPAIRS = {
  user: "Give the user the same uid on all nodes, with usermod --uid. Then correct the owner of its local files.",
  device: "Attach the same disk to all nodes, and name it by UUID= or by its path in /dev/disk/by-id.",
};

export async function runCompare(
  io: CliIo,
  flags: ChangeOptions & IntendedDifferences,
  id: string | undefined,
): Promise<void> {
  if ((flags.accept ?? flags.ignore) !== undefined) {
    if (id === undefined) throw refused("usage", "Name the resource before --accept or --ignore.");
    return runChange(io, flags, (session) => acceptDifferences(session, id, flags));
  }

  const report = await withClient(io, flags, (session) => compareFiles(session, id));
  const problems = comparisonProblems(report.comparisons);
  const ok = !problems.some(needsAction);
  io.out(asLines(flags.json ? [JSON.stringify({ ok, ...report, problems })] : reportLines(report, renderOptions(io))));
  if (!ok) throw refused("findings", "");
}

function reportLines({ comparisons, notCompared }: ComparisonReport, screen: RenderOptions): string[] {
  if (comparisons.length + notCompared.length === 0) return ["No services are configured."];

  const all = comparisons.flatMap(({ resource, differences }) => differences.map((found) => ({ resource, ...found })));
  const remedies = REMEDIES.flatMap(([severity, condition, flag]) => {
    const first = all.find((found) => found.severity === severity && !HAS_NO_FLAG.includes(found.code));
    return first ? `${condition}: ${commandLine("compare", first.resource, flag, first.path)}` : [];
  });

  const damaged = all.find(({ code }) => code === "damaged");
  if (damaged !== undefined) {
    const command = commandLine("resource", "reinit", damaged.resource, "--node", damaged.node);
    remedies.unshift(`Correct a wrong owner or mode. For other damage, copy the replica again: ${command}`);
  }

  for (const [code, remedy] of Object.entries(REPAIRS))
    if (all.some((found) => found.code === code && found.severity === "fault")) remedies.unshift(remedy);

  const lacking = all.find(({ code, severity }) => code === "missing" && severity === "fault");
  if (lacking !== undefined) {
    const command = commandLine("compare", lacking.resource, "--ignore", "DIRECTORY");
    remedies.push(`For a cache or uploads that need not fail over: ${command}`);
  }

  const skipped = `Not compared (no files, not running, or no standby online): ${abridged(notCompared, MAX_NAMES)}.`;

  return [
    ...comparisons.flatMap((comparison) => comparisonLines(comparison, screen)),
    ...(notCompared.length === 0 ? [] : wrap(skipped, "", screen, "dim")),
    ...(remedies.length === 0 ? [] : ["", ...remedies]),
  ];
}

function comparisonLines(comparison: Comparison, screen: RenderOptions): string[] {
  const { resource, active, standby, paths, differences, limits } = comparison;
  const outcome = paths > 0 && differences.length + limits.length === 0 ? ", no difference" : "";
  return [
    ...wrap(
      `${resource}, ${active} (active) and ${standby}: ${counted(paths, "path")} compared${outcome}`,
      "",
      screen,
      "bold",
    ),
    ...differences.flatMap(({ severity, path, text }) =>
      wrap(`${severity}: ${path} ${text}`, "  ", screen, TONES[severity]),
    ),
    ...limits.flatMap((text) => wrap(text, "  ", screen, "warn")),
  ];
}
