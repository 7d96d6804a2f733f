// The problems of quorum and membership.

import { commandLine } from "../../model/command-line.ts";
import { named, quorumReason } from "../../model/status/format.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { TWO_NODE_REMEDY } from "../../model/two-nodes.ts";
import * as phrases from "./phrases.ts";
import { type Names, quoting, type Section, withFix } from "./row.ts";

const ofQuorum = (status: ClusterStatus) => ({ message: quorumReason(status), command: commandLine("quorum") });

export const QUORUM = {
  "no-quorum": {
    severity: "critical",
    blocks: ["upgrade", "patch"],
    meaning: "The node has no quorum, so it starts and recovers nothing.",
    describe: (status: ClusterStatus, node: string, missing: Names) => {
      const { waitingFor, reason, votes, expectedVotes } = status.quorum;
      const title = waitingFor ? `${node} started and is waiting for ${named(missing)}` : `${node} has no quorum`;
      if (missing.length === 0) return { title, ...ofQuorum(status), cause: reason };

      const cause = `It has ${votes} of ${expectedVotes} votes. Missing: ${named(missing)}.`;
      const fix = "Start the missing nodes. If they run, repair the network, or open the console of one of them.";
      return { title, ...ofQuorum(status), cause, fix };
    },
  },
  "not-primary": {
    severity: "critical",
    blocks: ["upgrade", "patch"],
    meaning: "The nodes have quorum, but may not start anything yet.",
    describe: (status: ClusterStatus) => ({
      title: "Nothing is started yet",
      ...ofQuorum(status),
      cause: status.quorum.reason,
    }),
  },
  joining: {
    severity: "expected",
    code: "not-primary",
    blocks: ["upgrade"],
    meaning: "The node is joining the cluster.",
    describe: (status: ClusterStatus, node: string) => ({
      title: `${node} is joining the cluster`,
      ...ofQuorum(status),
    }),
  },
  "without-majority": {
    severity: "expected",
    code: "not-primary",
    blocks: ["upgrade"],
    meaning: "In the unfenced mode, services run without a majority.",
    describe: (status: ClusterStatus) => ({
      title: "Services run without a majority",
      ...ofQuorum(status),
      cause: status.quorum.reason,
    }),
  },
  "arbiter-unavailable": {
    severity: "expected",
    meaning: "The arbiter has no vote, or this node does not reach it.",
    describe: (arbiter: phrases.Arbiter) => quoting("The arbiter cannot decide a tie")(phrases.arbiterText(arbiter)),
  },
  "no-failover": {
    severity: "expected",
    concernsUpgrade: true,
    meaning: "One of two nodes has no quorum alone, and there is no arbiter or quorum device.",
    describe: () =>
      withFix("The loss of one of these two nodes can cost quorum, and then nothing fails over", TWO_NODE_REMEDY),
  },
  "quorum-changing": {
    severity: "warning",
    meaning: "A change of the quorum mode is not finished.",
    describe: (mode: string) =>
      withFix(
        `The change to the quorum mode ${mode} is not finished`,
        'Start the nodes that are offline. If none is, "systole events" says what it waits for.',
      ),
  },
  "quorum-files-differ": {
    severity: "warning",
    meaning: "The quorum settings in the nodes' files differ from those in effect.",
    describe: (nodes: Names, mode: string | undefined) => {
      const command = commandLine("cluster", "quorum", mode ?? "fence");
      const title = `The quorum settings in the configuration of ${named(nodes)} differ from ${mode ? "those in effect" : "each other"}`;
      const fix = `Make "quorum" the same in all files and restart those nodes, or let the cluster rewrite them${mode ? "" : " for a mode of your choice"}: ${command}`;
      return { ...withFix(title, fix), command };
    },
  },
  "node-lists-differ": {
    severity: "warning",
    meaning: "The nodes or votes in the nodes' files differ from those in effect.",
    describe: (nodes: Names) => ({
      ...withFix(
        `The nodes or votes in the configuration of ${named(nodes)} differ from those in effect`,
        'Make "nodes" the same in all files, and restart the nodes whose files you have changed.',
      ),
      command: commandLine("member", "list"),
    }),
  },
  "engine-refuses-half": {
    severity: "warning",
    meaning: "Corosync gives no quorum to half of the votes, so the quorum mode has no effect.",
    describe: (fix: string) =>
      withFix("Corosync gives no quorum to half of the votes, so the quorum mode has no effect", fix),
  },
  "loss-accepted": {
    severity: "expected",
    meaning: "`acceptLoss` is set.",
    describe: () => withFix("acceptLoss is set: acknowledged changes may be lost"),
  },
  "roster-pending": {
    severity: "warning",
    blocks: ["upgrade"],
    meaning: "A change of the members or of the key is not finished.",
    describe: quoting("A change of the members or the key is not finished"),
  },
  "eras-conflict": {
    severity: "warning",
    meaning: "Nodes were recovered or restored separately.",
    describe: quoting("Nodes were recovered or restored separately"),
  },
} satisfies Section;
