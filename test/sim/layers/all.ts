// Everything as in production: kernel, services and scheduler in one machine.

import type { Incarnation } from "../../../runtime/kernel/membership/view.ts";
import { createNode } from "../../../runtime/services/node.ts";
import type { NodeMachineConfig } from "../../../runtime/services/node-config.ts";
import { machineObservers } from "../../../runtime/services/observers.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { wantedVoters } from "../../../runtime/services/validation.ts";
import { md5Hex } from "../../../runtime/sim/hashes.ts";
import { allCheckers } from "../checkers/all.ts";
import { filesMissing } from "../checkers/files.ts";
import { remotesMissing } from "../checkers/remotes.ts";
import { membersMissing } from "../checkers/whole.ts";
import { workMissing } from "../checkers/work.ts";
import type { Computer } from "../computer.ts";
import type { Layer } from "../layer.ts";
import type { Facts } from "../observations.ts";
import type { World } from "../world.ts";
import { kernelConfig } from "./kernel.ts";

function whatIsMissing(facts: Facts): string | undefined {
  return membersMissing(facts) ?? filesMissing(facts) ?? remotesMissing(facts) ?? workMissing(facts);
}

export function machineConfig(world: World, computer: Computer, incarnation: Incarnation): NodeMachineConfig {
  const random = computer.random.fork(`brain-${incarnation}`);
  const life = `${computer.id}${`${incarnation}`.padStart(6, "0")}`.padStart(12, "0");
  return {
    self: computer.id,
    incarnation,
    nodes: computer.settings.votes.nodes,
    kernel: kernelConfig(computer),
    voters: wantedVoters(computer.settings.votes, { cluster: "sim" }),
    schedule,
    plansInBackground: () => world.dials.planAsideMs !== undefined,
    gatherMonitors: world.dials.gatherMonitors,
    observers: machineObservers(),
    md5Hex,
    random: () => random.fraction(),
    detectionTimeoutMs: world.dials.detectionTimeoutMs,
    boot: computer.boot,
    recorded: world.dials.lacksStartRecords ? [] : computer.recorded,
    restart: computer.restart,
    startRecords: () => computer.agents.startRecords(),
    fencingMemory: computer.fencingMemory,
    tickets: computer.tickets,
    problems: computer.problems,
    runId: `00000000-0000-4000-8000-${life}`,
    epochMs: computer.clock.epochMs(world.nowMs),
  };
}

/** Kernel and services. */
export const allLayers: Layer = {
  name: "all",
  createNode: (world, computer, incarnation, initial) =>
    createNode(machineConfig(world, computer, incarnation), initial),
  makeCheckers: (setup) => allCheckers(whatIsMissing, setup),
  whatIsMissing,
};
