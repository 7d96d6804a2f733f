// Builds the state machine of a test node: kernel, services and scheduler, wired as in a real node.

import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import { createNode, type NodeMachine } from "../services/node.ts";
import { machineObservers } from "../services/observers.ts";
import { schedule } from "../services/scheduler/mod.ts";
import { createValidator, quorumUnder, type VoteSettings, wantedVoters } from "../services/validation.ts";
import { md5Hex, quickHex } from "../sim/hashes.ts";
import type { SimulatedHost } from "./host.ts";
import type { NamedNode } from "./scenario.ts";

/** One vote per node. Two nodes without an arbiter use two-node mode and wait for each other at startup. */
function voteSettings(names: readonly NamedNode[], hasArbiter: boolean): VoteSettings {
  const withoutArbiter = names.length === 2 ? "fence" : "majority";
  return {
    nodes: names.map(({ id, name }) => ({ id, name, votes: 1, place: `the file of ${name}` })),
    mode: hasArbiter ? "arbiter" : withoutArbiter,
    acceptLoss: false,
  };
}

export function createNodeMachine(
  machine: SimulatedHost,
  names: readonly NamedNode[],
  options: {
    readonly incarnation: Incarnation;
    readonly nowMs: number;
    readonly detectionTimeoutMs: number;
    readonly hasArbiter: boolean;
  },
  initial: KernelInitial,
): NodeMachine {
  const settings = voteSettings(names, options.hasArbiter);
  const random = machine.random.fork(`brain-${options.incarnation}`);
  const run = `${machine.id}${`${options.incarnation}`.padStart(6, "0")}`.padStart(12, "0");

  const config = {
    self: machine.id,
    incarnation: options.incarnation,
    nodes: names,
    kernel: {
      quorum: (cib: KernelInitial["cib"]) => quorumUnder(cib, settings),
      hash: quickHex,
      validateConfiguration: createValidator(settings),
    },
    voters: wantedVoters(settings, { cluster: "story" }),
    schedule,
    observers: machineObservers(),
    md5Hex,
    random: () => random.fraction(),
    detectionTimeoutMs: options.detectionTimeoutMs,
    boot: `${machine.name}.${machine.boots}`,
    runId: `00000000-0000-4000-8000-${run}`,
    epochMs: machine.clock.epochMs(options.nowMs),
  };

  return createNode(config, initial);
}
