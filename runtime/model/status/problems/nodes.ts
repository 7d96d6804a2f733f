// The problems of nodes: lost, not fenced, offline, impossible to fence, or short of disk space.

import { given } from "../../../kernel/objects.ts";
import { commandLine } from "../../command-line.ts";
import { leftRunningText, pendingWord } from "../format.ts";
import { needsFence } from "../nodes.ts";
import { failedFence, lowDiskMessage } from "../risks.ts";
import type { ClusterStatus, FenceAdvice, NodeStatus, ResourceStatus } from "../schema.ts";
import { lacksQuorum } from "./cluster.ts";
import { fromMessage, named, type Problem, sentence } from "./problem.ts";
import { disconnectionProblems, START_DAEMON } from "./remote-nodes.ts";

const START_NODE = "systemctl start systole";

export function nodeProblems(status: ClusterStatus): Problem[] {
  const nodes = status.nodes.filter(({ kind }) => kind !== "ping");
  return [
    ...nodes.flatMap((node) => stateProblems(status, node)),
    ...unfenceableProblems(status),
    ...nodes.flatMap(diskProblems),
  ];
}

function diskProblems(node: NodeStatus): Problem[] {
  return lowDiskMessage(node).map((message) => ({
    ...fromMessage("other", message),
    topic: "space",
    command: "df -h",
    node: node.name,
  }));
}

function stateProblems(status: ClusterStatus, node: NodeStatus): Problem[] {
  const { name, state, leftRunning, reason, connection } = node;
  if (leftRunning !== undefined) {
    // A guest returns with the member that has left it, which has its own problem.
    if (connection?.host !== undefined) return [];
    const title = `${name} is ${leftRunningText(leftRunning)}`;
    const enable = connection === undefined ? "" : ", and enable its connection if that is disabled";
    const fix = `Start Systole on ${name}${enable}. Until then, nothing monitors them.`;
    const command = connection === undefined ? START_NODE : START_DAEMON;
    return [{ code: "node-left-running", level: 1, title, fix, command, node: name }];
  }
  if (state === "online") return restrictions(status, node);
  if (state === "pending" && needsFence(node) && !lacksQuorum(status)) return [uncleanProblem(status, node)];
  if (state === "pending" || state === "shutting-down") {
    const title = `${name} is ${state === "pending" ? pendingWord(node) : "shutting down"}`;
    const cause = reason && `It is not online yet, because ${reason}.`;
    return [{ code: "node-changing", level: 1, isBenign: true, title, ...given({ cause }), node: name }];
  }
  // The problem of the quorum names the missing nodes, and nobody here can fence them.
  if (lacksQuorum(status)) return [];
  if (state === "unclean") return [connection?.host === undefined ? uncleanProblem(status, node) : guestProblem(node)];
  return connection === undefined ? [offlineProblem(status, node)] : disconnectionProblems(status, node, connection);
}

function guestProblem({ name, reason, connection }: NodeStatus): Problem {
  return {
    code: "node-unclean",
    level: 2,
    title: `${name} is not fenced yet`,
    cause: `${name} is unclean, because ${reason}.`,
    fix: `None is needed: the cluster stops ${connection?.host}, or fences its node, and then recovers by itself.`,
    node: name,
  };
}

function restrictions({ leftBehind, maintenance }: ClusterStatus, node: NodeStatus): Problem[] {
  const modes = [...(node.standby ? ["standby"] : []), ...(node.maintenance && !maintenance ? ["maintenance"] : [])];
  return modes.map((mode) => {
    const problem = { level: 1, isBenign: true, title: `${node.name} is in ${mode}`, node: node.name } as const;
    if (leftBehind.some(({ text }) => text === problem.title)) return { ...problem, code: "override" };

    const cause = "A transient node attribute sets it. It ends when the node restarts.";
    return { ...problem, code: "node-restricted", cause };
  });
}

function offlineProblem({ fencingHistory }: ClusterStatus, { name }: NodeStatus): Problem {
  const problem = { code: "node-offline", level: 1, title: `${name} is offline`, node: name } as const;
  const fence = fencingHistory.findLast(
    ({ target, state, action }) => target === name && state === "done" && action !== "on",
  );
  const fix = `Power ${name} on, and start Systole there.`;
  if (fence === undefined) return { ...problem, fix, command: START_NODE };
  const through = fence.device === undefined ? "" : ` through ${fence.device}`;
  const because = fence.cause === undefined ? "" : `, because ${fence.cause.text}`;
  const cause = sentence(`It was last fenced${through}${because}`);
  return { ...problem, cause, epochMs: fence.epochMs, fix, command: START_NODE };
}

function uncleanProblem(status: ClusterStatus, { name, state, reason, fenceAdvice: gap }: NodeStatus): Problem {
  const ids = waitingFor(status.resources, name);
  const listed = ids.length === 0 ? "" : ` Not recovered until it is fenced: ${named(ids)}.`;
  const waiting = ids.length === 0 ? "" : ` Waiting: ${named(ids)}.`;
  const held =
    state === "pending" ? ` ${name} is a member again, but nothing is started until it is fenced.${waiting}` : listed;
  const last = failedFence(status, name);
  if (last === undefined && gap === undefined) {
    return {
      code: "node-unclean",
      level: 2,
      title: `${name} is not fenced yet`,
      cause: `${name} is unclean${reason === undefined ? "" : `, because ${reason}`}.${held}`,
      fix: "None is needed if the fence succeeds: the cluster then recovers by itself.",
      node: name,
    };
  }

  const confirm = commandLine("fence", "confirm", name);
  // The fencer only knows that it found no usable device. The configuration tells why.
  return {
    code: "fence-failed",
    level: 2,
    title: `${name} ${gap === undefined ? "could not" : "cannot"} be fenced`,
    cause: `${gap?.cause ?? sentence(`The fence failed: ${last?.text ?? "no reason was given"}`)}${held}`,
    ...given({ epochMs: gap === undefined ? last?.epochMs : undefined }),
    fix: `${gap?.fix ?? "Repair the fence device; the cluster retries by itself."} As a last resort, power ${name} off by hand, and only then run "${confirm}".`,
    command: gap?.command ?? commandLine("fencing"),
    node: name,
  };
}

/** What may be active on a node that is not fenced yet, and is meant to run. */
function waitingFor(resources: readonly ResourceStatus[], node: string): string[] {
  return resources.flatMap(({ id, disabled, activities, unprobedOn, members }) => {
    if (disabled) return [];
    const isHeld = unprobedOn === node || activities.some((one) => one.node === node && one.unclean);
    return [...(isHeld ? [id] : []), ...waitingFor(members, node)];
  });
}

/** Nodes with the same gap share a problem. Without any device, the cluster as a whole is reported. */
function unfenceableProblems(status: ClusterStatus): Problem[] {
  const byGap = new Map<string, { readonly advice: FenceAdvice; readonly names: readonly string[] }>();
  for (const node of status.fencing.devices === 0 ? [] : status.nodes) {
    const { name, fenceAdvice: advice } = node;
    if (advice === undefined || (needsFence(node) && !lacksQuorum(status))) continue;
    const key = JSON.stringify(advice);
    byGap.set(key, { advice, names: [...(byGap.get(key)?.names ?? []), name] });
  }
  return [...byGap.values()].map(({ advice, names }) => ({
    code: "unfenceable",
    level: 1,
    title: `No device can fence ${named(names)}, so a loss would not fail over`,
    command: commandLine("fencing"),
    ...advice,
    ...given({ node: names.length === 1 ? names[0] : undefined }),
  }));
}
