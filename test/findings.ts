// What the host of a simulated node finds when its alerts ask for the problems of the cluster.

import { findingsOf, type OwnProblems } from "../runtime/advice/paging/findings.ts";
import { examinedStatus } from "../runtime/advice/status/examined-status.ts";
import { given } from "../runtime/kernel/objects.ts";
import type { ClusterStatus } from "../runtime/model/status/schema.ts";
import { runToCompletion } from "../runtime/model/steps.ts";
import type { Findings } from "../runtime/services/alerts/problems/findings.ts";
import type { NodeMachine } from "../runtime/services/node.ts";

export interface Viewpoint {
  readonly machine: NodeMachine;
  readonly name: string;
  readonly epochMs: number;
  readonly nodes: readonly { readonly id: number; readonly name: string }[];
  readonly members?: readonly OwnProblems[];
  readonly readiness?: ClusterStatus["readiness"];
}

export function statusFrom({ machine, name: localNode, epochMs, nodes, readiness }: Viewpoint): ClusterStatus {
  const { cib, standing, fencingHistory } = machine;
  const extras = { epochMs, localNode, nodes: nodes.map(({ id, name }) => ({ id, name, votes: 1 })), fencingHistory };
  const status = runToCompletion(examinedStatus(cib, standing, extras));
  return { ...status, ...given({ plannedWork: machine.plannedWork(epochMs), readiness }) };
}

export function findingsFrom(viewpoint: Viewpoint): Findings {
  return findingsOf(viewpoint.machine.cib, statusFrom(viewpoint), viewpoint.members ?? []);
}
