// Checks a running cluster, with the code of this release, before the connected node restarts with that release.
// It changes nothing. See docs/internals/findings.md.

import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { MIN_MEMBER_LEVEL, PREVIOUS_RELEASE } from "../../kernel/release.ts";
import { DEFAULT_DIRECTORY } from "../../os/paths.ts";
import { releaseVersion } from "../../os/version.ts";
import { requireWholeCib } from "../cib/whole.ts";
import type { Connection } from "../connection.ts";
import { membersBelow, refuseOlderNodes } from "../older-nodes.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { absenceFindings, stateFindings } from "./cluster.ts";
import { planFindings, verifyFindings } from "./configuration.ts";
import { nodeFindings } from "./node.ts";
import type { UpgradeReport } from "./types.ts";

export interface UpgradeOptions {
  /** The configuration file of the connected node, on this machine. Default: the standard path. */
  readonly config?: string | undefined;
}

const SEVERITIES = ["blocker", "warning", "unchecked"];

/** @throws SystoleError `node-too-old` if the upgrade would skip a release, `not-allowed` if ACLs hide a part of the CIB */
export async function checkUpgrade(
  connection: Connection,
  { config = `${DEFAULT_DIRECTORY}/node.json` }: UpgradeOptions = {},
): Promise<UpgradeReport> {
  const release = releaseVersion();
  const remedy = `Upgrade all nodes to ${PREVIOUS_RELEASE} first: see docs/upgrade-from-0.2.md.`;
  refuseOlderNodes(await membersBelow(connection, MIN_MEMBER_LEVEL), `form a cluster with ${release}`, remedy);

  const report = await connection.call("status", { pending: true }, { timeoutMs: QUERY_TIMEOUT_MS });
  requireWholeCib(report.cib);
  const status = statusOfReport(report);

  // The replica of a bundle gets the release of its node at its next start.
  const remaining = status.nodes
    .filter(({ kind, connection }) => kind !== "ping" && connection?.bundle === undefined)
    .filter(({ local, version = "" }) => releaseVersion(local ? report.node.version : version) !== release)
    .map(({ name }) => name);

  const findings = [
    ...stateFindings(report, status),
    ...planFindings(report.cib),
    ...(await verifyFindings(report.cib)),
    ...(await nodeFindings(connection, report, config)),
  ];
  if (remaining.includes(report.node.name)) findings.push(...(await absenceFindings(connection, report)));

  findings.sort((left, right) => SEVERITIES.indexOf(left.severity) - SEVERITIES.indexOf(right.severity));
  const ok = findings.every(({ severity }) => severity !== "blocker");
  return { ok, node: report.node.name, release, remaining, findings };
}
