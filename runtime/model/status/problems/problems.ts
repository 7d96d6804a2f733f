// Lists the problems in a status. Unlike the findings of check.ts, the effects of one cause are one problem.

import { given } from "../../../kernel/objects.ts";
import { commandLine } from "../../command-line.ts";
import { UNFENCED_PAIR } from "../../two-nodes.ts";
import { clusterRemarks, isPairWithoutFailover } from "../format.ts";
import { failedFences, nodeRisks } from "../risks.ts";
import type { ClusterStatus } from "../schema.ts";
import type { States } from "../states.ts";
import { nodeProblems } from "./nodes.ts";
import { named, type Problem, splitMessage } from "./problem.ts";
import { resourceProblems } from "./resources.ts";

/** Critical problems first; within a level, causes before their effects. */
export function problemsOf(status: ClusterStatus, states: States): Problem[] {
  return [
    ...quorumProblems(status),
    ...fencingProblems(status),
    ...nodeProblems(status),
    ...resourceProblems(status, states),
    ...readinessProblems(status),
    ...otherProblems(status),
  ].sort((a, b) => b.level - a.level);
}

function quorumProblems({ quorum, nodes, localNode = "This node" }: ClusterStatus): Problem[] {
  const { quorate, primary, established, votes, expectedVotes, waitingFor, reason } = quorum;
  if (quorate && primary && established) return [];
  const command = commandLine("quorum");
  if (!established) return [{ code: "not-primary", level: 1, title: `${localNode} is joining the cluster`, command }];
  if (quorum.unfenced)
    return [{ code: "not-primary", level: 1, title: "Services run without a majority", cause: reason, command }];
  if (quorate) return [{ code: "not-primary", level: 2, title: "Nothing is started yet", cause: reason, command }];
  const absent = nodes.filter(({ kind, state }) => kind === "member" && (state === "offline" || state === "unclean"));
  const missing = named(waitingFor ?? absent.map(({ name }) => name));
  const title = waitingFor ? `${localNode} started and is waiting for ${missing}` : `${localNode} has no quorum`;
  if (missing === "") return [{ code: "no-quorum", level: 2, title, cause: reason, command }];
  const cause = `It has ${votes} of ${expectedVotes} votes. Missing: ${missing}.`;
  const fix = "Start the missing nodes. If they run, repair the network, or open the console of one of them.";
  return [{ code: "no-quorum", level: 2, title, cause, fix, command }];
}

function fencingProblems(status: ClusterStatus): Problem[] {
  const { fencing } = status;
  const create = commandLine("fence-device", "create");
  if (fencing.unfenced) return [];
  if (isPairWithoutFailover(status)) {
    const { first: title, rest: fix } = splitMessage(UNFENCED_PAIR);
    return [{ code: "fencing-disabled", level: 1, title, ...given({ fix }), command: create }];
  }
  if (!fencing.enabled) {
    const hasDevice = fencing.devices > 0;
    return [
      {
        code: "fencing-disabled",
        level: 1,
        title: "Fencing is disabled",
        cause: "stonith-enabled is false: a lost node counts as off, although it may still run and damage data.",
        fix: hasDevice ? "Enable fencing." : "Add a fence device, then enable fencing.",
        command: hasDevice ? commandLine("property", "set", "stonith-enabled", "true") : create,
      },
    ];
  }
  if (fencing.devices > 0) return [];
  return [
    {
      code: "no-fence-device",
      level: 2,
      title: "Nothing starts without a fence device",
      cause: "Fencing is enabled, and no fence device is configured.",
      fix: "Add a device that can power off each node.",
      command: create,
    },
  ];
}

function readinessProblems({ readiness }: ClusterStatus): Problem[] {
  return (readiness?.faults ?? []).map(({ text, command, node }) => {
    const { first, rest } = splitMessage(text);
    return { code: "failover-at-risk", level: 1, title: first, command, ...given({ cause: rest, node }) };
  });
}

/** The messages of the status that have no problem of their own. */
function otherProblems(status: ClusterStatus): Problem[] {
  const { quorum, nodes, fencing } = status;
  const settled = { ...quorum, quorate: true, primary: true, established: true };
  const remarks = clusterRemarks({
    ...status,
    quorum: settled,
    maintenance: false,
    fencing: { enabled: true, devices: 1 },
  });
  const risks = nodeRisks(nodes, fencing.devices > 0);
  const unfenceable = new Set(risks.filter(({ topic }) => topic === "fencing").map(({ text }) => text));
  const listed = new Set([...failedFences(status), ...(status.readiness?.faults ?? []).map(({ text }) => text)]);
  const texts = new Set([
    ...remarks.filter(({ tone }) => tone === "warn").map(({ text }) => text),
    ...status.problems.filter((text) => !unfenceable.has(text) && !listed.has(text)),
  ]);
  return [...texts].map((text) => {
    const { first, rest } = splitMessage(text);
    const node = risks.find((risk) => risk.text === text)?.node;
    return { code: "other", level: 1, title: first, ...given({ fix: rest, node }) };
  });
}
