// The problems of remote and guest nodes that are not connected. One that awaits its fence has the problem of any
// unclean node.

import { given } from "../../../kernel/objects.ts";
import { commandLine } from "../../command-line.ts";
import { isDisabledNode } from "../kinds.ts";
import type { ClusterStatus, ConnectionStatus, NodeStatus } from "../schema.ts";
import { type Problem, sentence } from "./problem.ts";

export const START_DAEMON = "systemctl start systole-remote";

/** For a node that is offline. */
export function disconnectionProblems(
  status: ClusterStatus,
  node: NodeStatus,
  connection: ConnectionStatus,
): Problem[] {
  const { name } = node;
  const { state, host, bundle } = connection;
  // A guest that does not run is a problem of its machine.
  if (isDisabledNode(node) || (host !== undefined && bundle === undefined && state === "stopped")) return [];

  const problem = { code: "node-offline", level: 1, title: `${name} is offline`, node: name } as const;
  if (state === "not-joined") {
    const fix = `Invite it, and run the command that this prints on ${name}.`;
    const command = commandLine("remote", "invite", name);
    return [{ ...problem, title: `${name} has not joined the cluster`, cause: "It has no key yet.", fix, command }];
  }

  if (state === "stopped") {
    const fix = `If its daemon was stopped, run "${START_DAEMON}" on ${name}. Otherwise, this command tells the cause.`;
    const cause = host === undefined ? "No member is connected to it." : `${host} does not run.`;
    const command = commandLine("resource", "why", bundle ?? name);
    return [{ ...problem, cause, command, ...(host === undefined && { fix }) }];
  }

  if (state === "fenced") {
    const fence = status.fencingHistory.findLast(
      (one) => one.target === name && one.state === "done" && one.action !== "on",
    );
    const cause = sentence(`It was fenced${fence?.cause === undefined ? "" : `, because ${fence.cause.text}`}`);
    const fix = `Power ${name} on, and start its daemon there. The cluster then reconnects.`;
    return [{ ...problem, cause, ...given({ epochMs: fence?.epochMs }), fix, command: START_DAEMON }];
  }

  const title = state === "never-connected" ? `${name} has not connected yet` : `${name} cannot be reached`;
  const address = `${connection.server ?? connection.hostNode ?? name}, port ${connection.port}`;
  const fix = `Check that the daemon runs on ${name}, and that the members reach ${address}.`;
  return [{ ...problem, code: "node-unreachable", title, ...lastFailure(status, name), fix, command: START_DAEMON }];
}

function lastFailure({ failedOperations }: ClusterStatus, connection: string): Pick<Problem, "cause" | "epochMs"> {
  const [last] = failedOperations
    .filter(({ resource }) => resource === connection)
    .sort((one, other) => (other.epochSeconds ?? 0) - (one.epochSeconds ?? 0));
  if (last === undefined) return {};

  const cause = sentence(`The connection from ${last.node} failed: ${last.reason || last.result}`);
  return { cause, ...given({ epochMs: last.epochSeconds && last.epochSeconds * 1_000 }) };
}
