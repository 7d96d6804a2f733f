// Imports a corosync.conf for `--transport corosync`, where Corosync keeps running and most settings stay with it.

import type { CorosyncFile } from "./corosync-file.ts";
import { corosyncFindings } from "./corosync-keys.ts";
import { type CorosyncSettings, wholeNumber } from "./corosync-settings.ts";
import { type Judgement, stays, taken } from "./findings.ts";
import type { FoundCluster } from "./node-result.ts";

/** Source: corosync.conf(5). */
export const CONSENSUS_PER_TOKEN = 1.2;

/** These keys are imported as for any other transport. */
const TRANSPORT_INDEPENDENT =
  /^(totem\.cluster_name|nodelist\.node\.(name|nodeid|quorum_votes)|quorum\.(votes|auto_tie_breaker))$/;
const TIMES = /^totem\.(token|token_coefficient|consensus)$/;

function judge(path: string): Judgement | undefined {
  if (TRANSPORT_INDEPENDENT.test(path)) return undefined;
  if (TIMES.test(path)) return taken('This is part of "detectionTimeoutMs", and stays with Corosync.');
  if (path.startsWith("quorum."))
    return stays("Corosync uses it to count votes, and the cluster acts only when Corosync has a quorum, too.");
  return stays("Corosync keeps using it.");
}

const TOO_OLD =
  'This file is for Corosync 2, and the transport "corosync" needs Corosync 3. Upgrade Corosync first, or leave out --transport.';

/**
 * Whether only Corosync 2 can run this file. Corosync 3 needs a nodelist, and supports several rings only with knet. It
 * ignores the other settings of version 2.
 */
function needsVersion2({ listed, rings, value }: CorosyncSettings): boolean {
  return !listed || (rings > 1 && (value("totem.transport") ?? "knet") !== "knet");
}

export function keepCorosync(
  file: CorosyncFile,
  settings: CorosyncSettings,
  gaps: readonly string[],
): Pick<FoundCluster, "findings" | "gaps" | "rest" | "lastStep"> {
  const consensusMs =
    wholeNumber(settings.value("totem.consensus")) ?? Math.ceil(settings.detectionMs * CONSENSUS_PER_TOKEN);
  const detectionTimeoutMs = settings.detectionMs + consensusMs;
  const explanation = `"detectionTimeoutMs" is ${detectionTimeoutMs}: Corosync takes that long to declare a node lost.`;
  const autoTieBreaker = settings.isOn("quorum.auto_tie_breaker") && !settings.hasDevice && !settings.twoNode;
  return {
    findings: [...corosyncFindings(file, settings, judge), { text: "token and consensus", ...taken(explanation) }],
    gaps: needsVersion2(settings) ? [TOO_OLD, ...gaps] : gaps,
    rest: {
      transport: { name: "corosync" },
      detectionTimeoutMs,
      ...(autoTieBreaker ? { quorum: { autoTieBreaker } } : {}),
    },
    lastStep:
      "Leave Corosync (version 3 or later) running on all nodes, and stop Pacemaker before you start Systole: docs/topics/backends.md has all steps.",
  };
}
