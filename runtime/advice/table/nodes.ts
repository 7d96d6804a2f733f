// The problems of members, remote nodes and guest nodes, as rows of the problem table (row.ts). In a `describe`, `held`
// lists the resources that may run on the node, and so cannot start elsewhere.

import { commandLine } from "../../model/command-line.ts";
import { leftRunningText, named, pendingWord, sentence } from "../../model/status/format.ts";
import type { ConnectionStatus, FailedOperation, FencingRecord, NodeStatus } from "../../model/status/schema.ts";
import * as phrases from "./phrases.ts";
import { type Names, type Section, withFix } from "./row.ts";

const START_NODE = "systemctl start systole";
const START_DAEMON = "systemctl start systole-remote";

const offline = (node: string) => ({ title: `${node} is offline`, node });

function missingKey({ name, state, connection }: NodeStatus, held: Names) {
  const lastResort = state === "unclean" && connection?.host === undefined ? ` ${phrases.lastResort(name)}` : "";
  const waiting = held.length === 0 ? "" : ` ${named(held)} may run there, and cannot start elsewhere.`;
  return {
    title: `The cluster lacks the key of ${name}`,
    cause: `No member can connect to it, and it is not fenced for that.${waiting}`,
    fix: `Invite it, and run the command that this prints on ${name}. Its services keep running.${lastResort}`,
    command: commandLine("remote", "invite", name),
    node: name,
  };
}

export const NODES = {
  "node-offline": {
    severity: "warning",
    meaning: "A member is offline.",
    describe: (node: string, fence: FencingRecord | undefined) => ({
      ...offline(node),
      cause: fence && phrases.lastFenceText(fence),
      epochMs: fence?.epochMs,
      fix: `Power ${node} on, and start Systole there.`,
      command: START_NODE,
    }),
  },
  "node-absent": {
    severity: "warning",
    code: "node-offline",
    meaning: "A member is not in the view of the node that answers. Only `doctor` says so without quorum.",
    describe: (node: string, port: string) => ({
      ...offline(node),
      message: `This node is not in the cluster. Start Systole there. If it runs, open UDP port ${port} between the nodes.`,
      command: START_NODE,
    }),
  },
  "node-left-running": {
    severity: "warning",
    blocks: ["upgrade"],
    meaning: "A node has stopped, and left its services running.",
    describe: ({ name, connection }: NodeStatus, left: NonNullable<NodeStatus["leftRunning"]>) => ({
      title: `${name} is ${leftRunningText(left)}`,
      fix: `Start Systole on ${name}${connection ? ", and enable its connection if that is disabled" : ""}. Until then, nothing monitors them.`,
      command: connection ? START_DAEMON : START_NODE,
      node: name,
    }),
  },
  "node-changing": {
    severity: "expected",
    blocks: ["upgrade", "patch"],
    meaning: "A node is joining or shutting down.",
    describe: (node: NodeStatus) => ({
      title: `${node.name} is ${node.state === "pending" ? pendingWord(node) : "shutting down"}`,
      cause: node.reason && `It is not online yet, because ${node.reason}.`,
      node: node.name,
    }),
  },
  override: {
    severity: "expected",
    blocks: ["patch"],
    meaning: "The cluster is in maintenance.",
    describe: () => withFix("Maintenance mode: nothing is started, stopped or recovered"),
  },
  "node-override": {
    severity: "expected",
    code: "override",
    meaning: "A node is in standby or in maintenance.",
    describe: (node: string, mode: string) => ({ title: `${node} is in ${mode}`, node }),
  },
  "node-restricted": {
    severity: "expected",
    meaning: "A transient attribute puts a node in standby or in maintenance.",
    describe: (node: string, mode: string) => ({
      title: `${node} is in ${mode}`,
      cause: "A transient node attribute sets it. It ends when the node restarts.",
      node,
    }),
  },
  "disk-low": {
    severity: "warning",
    meaning: "The state disk of a node is nearly full.",
    describe: (node: string, freeBelowMiB: number) => {
      const title = `The state disk of ${node} is nearly full: less than ${freeBelowMiB} MiB are free`;
      const fix = "A node that cannot write there leaves the cluster. Free some space.";
      return { ...withFix(title, fix), topic: "space", command: "df -h", node };
    },
  },
  "remote-not-joined": {
    severity: "warning",
    code: "node-offline",
    meaning: "A remote node has no key yet.",
    describe: (node: string) => ({
      ...offline(node),
      title: `${node} has not joined the cluster`,
      cause: "It has no key yet.",
      fix: `Invite it, and run the command that this prints on ${node}.`,
      command: commandLine("remote", "invite", node),
    }),
  },
  "remote-stopped": {
    severity: "warning",
    code: "node-offline",
    meaning: "No member is connected to a remote node.",
    describe: (node: string, { host, bundle }: ConnectionStatus) => {
      const row = { ...offline(node), command: commandLine("resource", "why", bundle ?? node) };
      if (host !== undefined) return { ...row, cause: `${host} does not run.` };

      const fix = `If its daemon was stopped, run "${START_DAEMON}" on ${node}. Otherwise, this command tells the cause.`;
      return { ...row, cause: "No member is connected to it.", fix };
    },
  },
  "remote-fenced": {
    severity: "warning",
    code: "node-offline",
    meaning: "A remote node was fenced.",
    describe: (node: string, fence: FencingRecord | undefined) => ({
      ...offline(node),
      cause: sentence(`It was fenced${phrases.because(fence?.cause?.text)}`),
      epochMs: fence?.epochMs,
      fix: `Power ${node} on, and start its daemon there. The cluster then reconnects.`,
      command: START_DAEMON,
    }),
  },
  "remote-key-missing": {
    severity: "warning",
    meaning: "The cluster lacks the key of a remote node.",
    describe: missingKey,
  },
  "unclean-key-missing": {
    severity: "critical",
    code: "remote-key-missing",
    meaning: "The same, and the node may run services.",
    describe: missingKey,
  },
  "remote-unobserved": {
    severity: "critical",
    meaning: "The state of the services on a remote node is unknown.",
    describe: ({ name, connection }: NodeStatus, ids: Names) => {
      const row = { title: `The state of ${named(ids)} on ${name} is unknown`, node: name };
      if (connection?.state === "lost") {
        const cause = `${name} does not answer. It is not fenced while the cluster is in maintenance, or its connection is unmanaged.`;
        const fix = `Start its daemon, or let the cluster manage ${name} again, which recovers its services.`;
        return { ...row, cause, fix, command: START_DAEMON };
      }

      const fix = "The cluster reconnects by itself. If this lasts, this command tells what prevents it.";
      const command = commandLine("resource", "why", connection?.bundle ?? connection?.host ?? name);
      return { ...row, cause: `No member is connected to ${name}.`, fix, command };
    },
  },
  "remote-address-pending": {
    severity: "warning",
    meaning: "A remote node has not answered at its new address.",
    describe: (node: string, server: string, port: number) => ({
      ...withFix(
        `${node} has not answered at its new address, so ${server} port ${port} stays in use`,
        "Check the address, and that its daemon listens there.",
      ),
      node,
    }),
  },
  "node-unreachable": {
    severity: "warning",
    meaning: "The members cannot connect to a remote node.",
    describe: (node: string, { state, server, hostNode, port }: ConnectionStatus, last?: FailedOperation) => ({
      title: state === "never-connected" ? `${node} has not connected yet` : `${node} cannot be reached`,
      cause: last && sentence(`The connection from ${last.node} failed: ${last.reason || last.result}`),
      epochMs: phrases.failureEpochMs(last),
      fix: `Check that the daemon runs on ${node}, and that the members reach ${server ?? hostNode ?? node}, port ${port}.`,
      command: START_DAEMON,
      node,
    }),
  },
} satisfies Section;
