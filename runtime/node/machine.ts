// Creates the state machine of a member from its configuration and its stored state.

import { randomUUID } from "node:crypto";
import { emptyCib } from "../kernel/cib/version.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import { operationParameterNames } from "../model/cib/operation-parameters.ts";
import { createdEpochMs } from "../model/records/creations.ts";
import { sharedRecord } from "../model/records/shared-record.ts";
import { nodeAttribute, runningInstances } from "../model/status/instances.ts";
import type { NodeLosses } from "../model/status/losses.ts";
import { machineBootId } from "../os/boot-id.ts";
import { md5Hex } from "../os/md5.ts";
import { localZone, momentNow } from "../os/time-zone.ts";
import { releaseVersion } from "../os/version.ts";
import type { ClusterView } from "../plugin-host/contracts.ts";
import { recordedResources } from "../plugin-host/mod.ts";
import { createNode, type NodeMachine } from "../services/node.ts";
import type { NodeMachineConfig } from "../services/node-config.ts";
import type { TicketSnapshot } from "../services/tickets/snapshot.ts";
import { createValidator, quorumUnder, wantedVoters } from "../services/validation.ts";
import type { NodeConfig } from "./config/config.ts";
import { sha256Hex } from "./planner/digests.ts";
import type { Planner } from "./planner/planner.ts";
import { timedSchedule } from "./planner/plans.ts";
import { nodesFor } from "./remote/placement.ts";
import type { ProblemFile } from "./store/problem-file.ts";
import type { StoreInitial } from "./store/store.ts";
import type { TicketFile } from "./store/ticket-file.ts";

export interface NodeStart {
  readonly incarnation: Incarnation;
  readonly startedEpochMs: number;
  readonly ticketFile: TicketFile;
  readonly tickets: TicketSnapshot | undefined;
  readonly problemFile: ProblemFile;
  readonly problems: NodeMachineConfig["problems"];
  /** Monotonic. */
  readonly startedMs: number;
}

export function createMachine(
  config: NodeConfig,
  start: NodeStart,
  initial: StoreInitial,
  planner: Planner,
  parts: Pick<NodeMachineConfig, "observers" | "startRecords" | "fencingMemory" | "restart">,
): NodeMachine {
  const cib = initial.cib ?? emptyCib();
  return createNode(
    {
      self: config.self.id,
      incarnation: start.incarnation,
      nodes: config.nodes,
      voters: wantedVoters(config.quorum, { cluster: config.cluster }),
      kernel: {
        quorum: (cib) => quorumUnder(cib, config.quorum, momentNow()),
        hash: sha256Hex,
        validateConfiguration: createValidator(config.quorum, momentNow),
        persistTimeoutMs: config.persistTimeoutMs,
        mainSilenceMs: config.mainSilenceMs,
      },
      schedule: timedSchedule,
      plansInBackground: (cib) => planner.usesThread(cib),
      hasIdleAgents: true,
      hasSurveys: true,
      md5Hex,
      cluster: config.cluster,
      random: Math.random,
      detectionTimeoutMs: config.detectionTimeoutMs,
      runId: randomUUID(),
      epochMs: start.startedEpochMs,
      boot: machineBootId(config.stateDirectory),
      recorded: recordedResources(config.stateDirectory),
      ...parts,
      tickets: start.tickets,
      problems: start.problems,
      version: releaseVersion(),
      timeZoneOffsetMinutes: localZone,
      gatherMonitors: config.gatherMonitors,
    },
    { ...initial, cib },
  );
}

/** The cluster as plugins may see it. */
export function clusterView(machine: NodeMachine, losses: NodeLosses): ClusterView {
  return {
    nodes: (resource) => nodesFor(resource, machine.cib, machine.standing).map((node) => losses.annotate(node)),
    instances: (resource) => runningInstances(machine.cib, resource, machine.standing, momentNow()),
    attribute: (node, name) => nodeAttribute(machine.cib, node, name, momentNow()),
    record: (resource) => sharedRecord(machine.cib, resource),
    operationParameters: (resource) => operationParameterNames(machine.cib, resource),
    createdEpochMs: (resource) => createdEpochMs(machine.cib, resource),
  };
}
