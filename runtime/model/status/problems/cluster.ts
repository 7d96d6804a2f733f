// The problems of the cluster as a whole: quorum, maintenance and fencing. `systole status` prints them below its
// headline.

import { commandLine } from "../../command-line.ts";
import { UNFENCED_PAIR, UNFENCED_REMARK } from "../../two-nodes.ts";
import { NO_FENCE_DEVICE, quorumReason, type StyledText } from "../format.ts";
import type { ClusterStatus } from "../schema.ts";
import { fromMessage, named, type Problem, sentence } from "./problem.ts";

type Remark = Problem & { readonly message: string };

const MAINTENANCE = "Maintenance mode: nothing is started, stopped or monitored.";
const WITHOUT_FENCING = "a lost node counts as off, although it may still run and damage data.";

/** The problems, and what is worth knowing but is none. `isFull` gives the whole reason for a missing quorum. */
export function clusterRemarks(status: ClusterStatus, isFull = false): StyledText[] {
  const { waitingFor: _, ...quorum } = status.quorum;
  const styled = ({ code, message }: Remark): StyledText => ({
    text: message,
    tone: code === "no-fence-device" ? "bad" : "warn",
  });

  const remarks = clusterProblems(isFull ? { ...status, quorum } : status).map(styled);
  if (status.fencing.unfenced) remarks.push({ text: UNFENCED_REMARK, tone: "dim" });
  if (quorum.arbiter && isVoting(quorum.arbiter)) remarks.push({ text: arbiterText(quorum.arbiter), tone: "dim" });
  return [...remarks, ...voteProblems(status).map(styled)];
}

export function clusterProblems(status: ClusterStatus): Remark[] {
  const { quorate, primary, established } = status.quorum;
  const problems: Remark[] = [];
  if (!quorate || !primary || !established) problems.push({ ...quorumProblem(status), message: quorumReason(status) });
  if (status.maintenance) problems.push({ ...fromMessage("override", MAINTENANCE), isBenign: true });
  return [...problems, ...fencingProblems(status)];
}

/** The problem `no-quorum`. It stands for those of lost nodes and of resources: another partition may run them. */
export function lacksQuorum({ quorum }: ClusterStatus): boolean {
  return quorum.established && !quorum.quorate && !quorum.unfenced;
}

function quorumProblem({ quorum, nodes, localNode = "This node" }: ClusterStatus): Problem {
  const { quorate, established, votes, expectedVotes, waitingFor, reason } = quorum;
  const command = commandLine("quorum");
  const warning = { code: "not-primary", level: 1, isBenign: true, command } as const;
  if (!established) return { ...warning, title: `${localNode} is joining the cluster` };
  if (quorum.unfenced) return { ...warning, title: "Services run without a majority", cause: reason };
  if (quorate) return { code: "not-primary", level: 2, title: "Nothing is started yet", cause: reason, command };

  const absent = nodes.filter(({ kind, state }) => kind === "member" && (state === "offline" || state === "unclean"));
  const missing = named(waitingFor ?? absent.map(({ name }) => name));
  const title = waitingFor ? `${localNode} started and is waiting for ${missing}` : `${localNode} has no quorum`;
  if (missing === "") return { code: "no-quorum", level: 2, title, cause: reason, command };

  const cause = `It has ${votes} of ${expectedVotes} votes. Missing: ${missing}.`;
  const fix = "Start the missing nodes. If they run, repair the network, or open the console of one of them.";
  return { code: "no-quorum", level: 2, title, cause, fix, command };
}

function fencingProblems({ fencing, quorum }: ClusterStatus): Remark[] {
  const hasDevice = fencing.devices > 0;
  // The unfenced mode is a choice, not a fault.
  if (fencing.unfenced || (fencing.enabled && hasDevice)) return [];

  const create = commandLine("fence-device", "create");
  if (fencing.enabled) {
    const cause = "Fencing is enabled, and no fence device is configured.";
    const fix = "Add a device that can power off each node.";
    return [{ ...fromMessage("no-fence-device", NO_FENCE_DEVICE), level: 2, cause, fix, command: create }];
  }

  // Without fencing, only a majority takes a lost node to be off, and one of two is none.
  if (quorum.expectedVotes === 2 && quorum.arbiter === undefined && !quorum.acceptsLoss)
    return [{ ...fromMessage("fencing-disabled", UNFENCED_PAIR), isBenign: true, command: create }];

  return [
    {
      code: "fencing-disabled",
      level: 1,
      isBenign: true,
      title: "Fencing is disabled",
      message: `Fencing is disabled: ${WITHOUT_FENCING}`,
      cause: `stonith-enabled is false: ${WITHOUT_FENCING}`,
      fix: hasDevice ? "Enable fencing." : "Add a fence device, then enable fencing.",
      command: hasDevice ? commandLine("property", "set", "stonith-enabled", "true") : create,
    },
  ];
}

/** What weakens a quorum that exists. */
export function voteProblems({ quorum: { arbiter, acceptsLoss } }: ClusterStatus): Remark[] {
  const messages: string[] = [];
  if (arbiter && !isVoting(arbiter)) messages.push(arbiterText(arbiter));
  if (acceptsLoss) messages.push("acceptLoss is set: acknowledged changes may be lost.");
  return messages.map((message) => ({ ...fromMessage("other", message), isBenign: true }));
}

type Arbiter = NonNullable<ClusterStatus["quorum"]["arbiter"]>;

function isVoting({ votes, reachable }: Arbiter): boolean {
  return votes && reachable !== false;
}

function arbiterText({ text, given }: Arbiter): string {
  const last =
    given === undefined ? "" : `; last given to ${given.nodes.join(", ")}, in primary view ${given.primaryNumber}`;
  return sentence(`${text.charAt(0).toUpperCase()}${text.slice(1)}${last}`);
}
