// Finds the problems of the cluster as a whole: quorum, maintenance and fencing. `systole status` prints them below its
// headline.

import type { StyledText } from "../../model/status/format.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { UNFENCED_REMARK } from "../../model/two-nodes.ts";
import { problemLine } from "../problem.ts";
import { type Arbiter, arbiterText } from "../table/phrases.ts";
import { problem } from "../table.ts";

/**
 * The lines below the headline: the problems, and facts that are no problem, such as the arbiter's vote. `isFull` gives
 * the whole reason for a missing quorum, instead of only naming the nodes that are awaited.
 */
export function clusterRemarks(status: ClusterStatus, isFull = false): StyledText[] {
  const { waitingFor: _, ...quorum } = status.quorum;
  const styled = (found: Problem): StyledText => ({
    text: problemLine(found),
    tone: found.code === "no-fence-device" ? "bad" : "warn",
  });

  const remarks = clusterProblems(isFull ? { ...status, quorum } : status).map(styled);
  if (status.patch) remarks.push({ text: status.patch.text, tone: "warn" });
  if (status.fencing.unfenced) remarks.push({ text: UNFENCED_REMARK, tone: "dim" });
  if (quorum.arbiter && isVoting(quorum.arbiter)) remarks.push({ text: arbiterText(quorum.arbiter), tone: "dim" });
  return [...remarks, ...voteProblems(status).map(styled)];
}

export function clusterProblems(status: ClusterStatus): Problem[] {
  return [...quorumProblems(status), ...(status.maintenance ? [problem("override")] : []), ...fencingProblems(status)];
}

/**
 * Whether the problem `no-quorum` applies. It then replaces the problems of lost nodes and of resources, because
 * another partition may be running those resources.
 */
export function lacksQuorum({ quorum }: ClusterStatus): boolean {
  return quorum.established && !quorum.quorate && !quorum.unfenced;
}

function quorumProblems(status: ClusterStatus): Problem[] {
  const { quorum, nodes, localNode = "This node" } = status;
  if (quorum.quorate && quorum.primary && quorum.established) return [];
  if (!quorum.established) return [problem("joining", status, localNode)];
  if (!lacksQuorum(status)) return [problem(quorum.unfenced ? "without-majority" : "not-primary", status)];

  const absent = nodes.filter(({ kind, state }) => kind === "member" && (state === "offline" || state === "unclean"));
  const missing = absent.filter((node) => !isKnownToRun(status, node)).map(({ name }) => name);
  return [problem("no-quorum", status, localNode, quorum.waitingFor ?? missing)];
}

/**
 * Whether a node that is not a member is known to run, so that nobody must be advised to start it. It is either the
 * node that answers, or a peer that is heard but whose release is too old to join.
 */
export function isKnownToRun(
  { localNode, reportedProblems = [] }: ClusterStatus,
  { name }: { readonly name: string },
): boolean {
  return name === localNode || reportedProblems.some(({ code, node }) => code === "node-too-old" && node === name);
}

function fencingProblems({ fencing, quorum }: ClusterStatus): Problem[] {
  // The unfenced mode is a choice, not a problem.
  if (fencing.unfenced) return [];
  if (fencing.enabled) return fencing.devices > 0 ? [] : [problem("no-fence-device")];

  // Without fencing, only a majority may assume that a lost node is off. One of two nodes is no majority.
  const isPair = quorum.expectedVotes === 2 && quorum.arbiter === undefined && !quorum.acceptsLoss;
  return [isPair ? problem("unfenced-pair") : problem("fencing-disabled", fencing.devices > 0)];
}

/** The problems that weaken an existing quorum. */
export function voteProblems({ quorum: { arbiter, acceptsLoss } }: ClusterStatus): Problem[] {
  return [
    ...(arbiter && !isVoting(arbiter) ? [problem("arbiter-unavailable", arbiter)] : []),
    ...(acceptsLoss ? [problem("loss-accepted")] : []),
  ];
}

function isVoting({ votes, reachable }: Arbiter): boolean {
  return votes && reachable !== false;
}
