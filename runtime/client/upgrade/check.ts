// Checks a running cluster, with the code of this release, before the connected node restarts with that release.
// It changes nothing. See docs/internals/problems.md.

import { problemsIn } from "../../advice/checks/all.ts";
import { blocks, merged, needsAction, type Problem, problemParagraph } from "../../advice/problem.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { releasedCode, rulesOf } from "../../advice/table.ts";
import { MIN_MEMBER_LEVEL, PREVIOUS_RELEASE } from "../../kernel/release.ts";
import { DEFAULT_DIRECTORY } from "../../os/paths.ts";
import { isLaterRelease, releaseVersion } from "../../os/version.ts";
import { requireWholeCib } from "../cib/whole.ts";
import type { Connection } from "../connection.ts";
import { usage } from "../errors.ts";
import { membersBelow, refuseOlderNodes } from "../older-nodes.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { changedDefaultProblems } from "./changed-defaults.ts";
import { absenceProblems, unfinishedWork } from "./cluster.ts";
import { planProblems, verifyProblems } from "./configuration.ts";
import { restartProblems } from "./node.ts";
import type { UpgradeFinding, UpgradeReport } from "./types.ts";

export interface UpgradeOptions {
  /** The configuration file of the connected node, on this machine. Default: the standard path. */
  readonly config?: string | undefined;
}

const SEVERITIES = ["blocker", "warning", "unchecked"];

/**
 * @throws SystoleError `node-too-old` if the upgrade would skip a release, `not-allowed` if ACLs hide a part of the CIB
 */
export async function checkUpgrade(
  connection: Connection,
  { config = `${DEFAULT_DIRECTORY}/node.json` }: UpgradeOptions = {},
): Promise<UpgradeReport> {
  if (connection.host !== undefined)
    throw usage(`The upgrade check reads the release and the files of its machine, so run it on ${connection.host}.`);

  const release = releaseVersion();
  const remedy = `Upgrade all nodes to ${PREVIOUS_RELEASE} first: see docs/operate/upgrade.md.`;
  refuseOlderNodes(await membersBelow(connection, MIN_MEMBER_LEVEL), `form a cluster with ${release}`, remedy);

  const report = await connection.call("status", { pending: true }, { timeoutMs: QUERY_TIMEOUT_MS });
  requireWholeCib(report.cib);
  const status = statusOfReport(report);

  // Remote nodes and the replicas of bundles are in no view.
  const tooOld = status.nodes
    .filter(({ connection, version }) => connection && version && isLaterRelease(PREVIOUS_RELEASE, version))
    .map(({ name }) => name);
  refuseOlderNodes(tooOld, `work with ${release}`, `${remedy} A bundle is upgraded by its restart.`);

  // The nodes that still need the upgrade. The replicas of a bundle do not count: each gets the release of its node at
  // its next start.
  const remaining = status.nodes
    .filter(({ kind, connection }) => kind !== "ping" && connection?.bundle === undefined)
    .filter(({ local, version = "" }) => releaseVersion(local ? report.node.version : version) !== release)
    .map(({ name }) => name);

  const all = [
    ...merged(problemsIn({ report, status }), await restartProblems(connection, report, config)),
    ...unfinishedWork(report, status),
    ...planProblems(report.cib),
    ...(await verifyProblems(report.cib)),
    ...(remaining.length > 0 ? changedDefaultProblems(report.cib) : []),
    ...(remaining.includes(report.node.name) ? await absenceProblems(connection, report) : []),
  ];

  const rank = (found: Problem) => SEVERITIES.indexOf(severityOf(found));
  const problems = all.filter(concernsUpgrade).sort((left, right) => rank(left) - rank(right));
  const ok = !problems.some(blocks("upgrade"));
  return { ok, node: report.node.name, release, remaining, findings: problems.map(findingOf), problems };
}

/**
 * Whether the check reports a problem. The others are the same before and after the upgrade, and are left to `doctor`.
 */
export function concernsUpgrade(found: Problem): boolean {
  return blocks("upgrade")(found) || needsAction(found) || rulesOf(found).concernsUpgrade === true;
}

function severityOf(found: Problem): UpgradeFinding["severity"] {
  if (blocks("upgrade")(found)) return "blocker";
  return found.level === 0 && found.isBenign ? "unchecked" : "warning";
}

function findingOf(found: Problem): UpgradeFinding {
  const command = found.command ?? (found.level > 0 ? "systole status" : undefined);
  return { severity: severityOf(found), code: releasedCode(found), text: problemParagraph(found), command };
}
