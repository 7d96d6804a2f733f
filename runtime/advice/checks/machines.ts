// Turns the members' answers to a health check into problems, and compares their clocks and releases.

import type { ClusterStatus } from "../../model/status/schema.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";
import type { ReceivedResult } from "../../protocol/peer/health-check.ts";
import { clockFaults } from "../forecast/clocks.ts";
import type { Problem } from "../problem.ts";
import { MACHINES } from "../table/machines.ts";
import { faultProblem, isKeyOf, problem } from "../table.ts";
import { isKnownToRun } from "./cluster.ts";
import { mixedBuilds } from "./mixed-builds.ts";

const DEFAULT_PORT = "7405";

export type MachineAnswers = ApiResult<"checkup">["nodes"];

export function machineProblems(report: StatusReport, status: ClusterStatus, answers: MachineAnswers): Problem[] {
  const ofAnswers = answers.flatMap(({ node, answer }) => {
    if (answer === undefined) return problem("node-silent", node);

    const skews = clockFaults(node, answer.clockAheadMs, report.node.name);
    return [...answer.findings.map((result) => machineProblem(node, result)), ...skews.map(faultProblem)];
  });
  return [...absentMembers(report, status), ...mixedBuilds(report, answers), ...ofAnswers];
}

/** The problem for one result of a node's health check. A node of a later release may send an unknown code. */
export function machineProblem(node: string, result: ReceivedResult): Problem {
  const { code = "machine" } = result;
  return problem(isKeyOf(MACHINES, code) ? code : "machine", node, result);
}

/** The configured nodes that are not in the view. A node that has left its services running has another problem. */
function absentMembers({ nodes, standing, transport }: StatusReport, status: ClusterStatus): Problem[] {
  const members = standing?.view.members.map(({ id }) => id) ?? [];
  const hasLeftServices = (node: string) => status.nodes.some(({ name, leftRunning }) => name === node && leftRunning);

  return nodes
    .filter((node) => !members.includes(node.id) && !isKnownToRun(status, node) && !hasLeftServices(node.name))
    .map(({ id, name }) => {
      const address = transport.peers.find((peer) => peer.id === id)?.links[0]?.address;
      return problem("node-absent", name, /:(\d+)$/.exec(address ?? "")?.[1] ?? DEFAULT_PORT);
    });
}
