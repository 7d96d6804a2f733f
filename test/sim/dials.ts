// The parameters of a simulation: cluster size, speeds and fault rates. Each is drawn from the seed, many from zero to
// far worse than reality, because bugs show where two faults coincide.

import type { DiskOptions, NetworkOptions, ProcessOptions } from "../../runtime/sim/options.ts";
import type { Random } from "../../runtime/sim/random.ts";
import { type ArbiterDials, drawArbiter } from "./arbiter.ts";
import { drawRemotes, type RemoteDials } from "./remote/dials.ts";
import { drawRings, fewestWithDevice, type RingDials } from "./rings.ts";
import { fitsSize, isTwoNode, PLAIN_SETUP, type Setup, usesWatchdogs } from "./setups.ts";

/** Resource agents. */
export interface AgentDials {
  readonly durationMs: number;
  readonly failRate: number;
  readonly hangRate: number;
  /** Share of starts and promotions that report success without any effect. */
  readonly lieRate: number;
  /**
   * Injected bug: stops nothing, and reports running resources as stopped. No cluster survives that; the checkers must
   * detect it.
   */
  readonly deniesRunning: boolean;
}

/** Fence devices. */
export interface DeviceDials {
  readonly durationMs: number;
  readonly failRate: number;
  readonly hangRate: number;
  /** Share of calls that report success without switching. */
  readonly lieRate: number;
  /** Mean time from reported success to the actual power loss. */
  readonly lagMs: number;
  /** Share of calls that report an error after success, or read "on" or "unknown" for a machine that is off. */
  readonly denyRate: number;
  readonly misreadRate: number;
  /** Share of responses that arrive long after the timeout, and their mean delay. */
  readonly lateRate: number;
  readonly lateMs: number;
  /** Number of nodes that may not use it, so that others must call it for them. */
  readonly bannedNodes: number;
  /** Time for which a machine keeps running after its outlet was switched off. 0: the device is a BMC. */
  readonly rideThroughMs: number;
  /**
   * No seed sets this: a node's key is registered at the end of a slow call, perhaps after the node was cut off. The
   * product does not survive that.
   */
  readonly unfencesLate?: boolean;
  /** Injected bug: reads "off" for a machine that is on. */
  readonly readsOff: boolean;
}

/** Kinds of fault; each is a method of Faults. */
export const FAULT_KINDS = [
  "partition",
  "one-way-cut",
  "isolation",
  "link-down",
  "slow-path",
  "bad-weather",
  "crash",
  "crash-at-effect",
  "power-loss",
  "rack-loss",
  "blackout",
  "pause",
  "main-hang",
  "clock-jump",
  "disk-full",
  "disk-slow",
  "disk-fails",
  "store-lost",
  "bit-rot",
  "resource-dies",
  "agents-fail",
  "device-fails",
  "graceful-restart",
  "freeze",
  "crash-all",
  "disk-path",
  "agent-missing",
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** Operations of several steps; each is a script in operations/. */
export const OPERATION_KINDS = [
  "maintenance",
  "node-maintenance",
  "restart-in-maintenance",
  "keep-services",
  "cluster-stop",
  "apply-old",
  "undo",
  "restore",
  "member-add",
  "member-add-again",
  "member-remove",
  "member-edit",
  "member-address",
  "member-replace",
  "key-change",
  "ticket",
  "count-attribute",
  "rename",
  "change-agent",
  "change-parameters",
  "delete",
  "secret-missing",
  "mode-change",
] as const;

export type OperationKind = (typeof OPERATION_KINDS)[number];

/** A table with a number for each kind. */
export function tableOf<Kind extends string>(kinds: readonly Kind[], of: (kind: Kind) => number): Record<Kind, number> {
  return Object.fromEntries(kinds.map((kind) => [kind, of(kind)])) as Record<Kind, number>;
}

export const NO_FAULTS = tableOf(FAULT_KINDS, () => 0);
export const NO_OPERATIONS = tableOf(OPERATION_KINDS, () => 0);

/** How recipients of alerts behave. */
export interface AlertDials {
  readonly durationMs: number;
  readonly failRate: number;
  readonly hangRate: number;
}

/** Everything that is drawn for a seed. */
export interface Dials extends ProcessOptions {
  readonly setup: Setup;
  /** No faults, and operators do one thing at a time. No fence is then justified. */
  readonly calm: boolean;
  readonly nodes: number;
  /** Machines that can be added to the cluster. Default 1. */
  readonly spareNodes?: number;
  /** Mean time from power on to the start of Systole. Default 3 s. */
  readonly bootMs?: number;
  readonly network: NetworkOptions;
  readonly disk: DiskOptions;
  readonly agents: AgentDials;
  readonly devices: DeviceDials;
  /** Absent: the cluster has none. */
  readonly arbiter?: ArbiterDials;
  /** The transport has views of its own. Absent: it has none. */
  readonly rings?: RingDials;
  /** Absent: the cluster has no remote nodes. */
  readonly remotes?: RemoteDials;
  /** Absent: no alerts are configured. */
  readonly alerts?: AlertDials;
  /** Monitors that are due at nearly the same time start together. */
  readonly gatherMonitors: boolean;
  /** Maximum relative clock drift. */
  readonly clockDrift: number;
  readonly primitives: number;
  /** Resources that the configuration leaves out, with their constraints. */
  readonly omitted?: readonly string[];
  readonly stonithAction: "off" | "reboot";
  readonly noQuorumPolicy: "stop" | "freeze" | "demote";
  /** The property enable-startup-probes. */
  readonly startupProbes: boolean;
  /** No seed sets this: a starting node finds no start records, as for services that the first release started. */
  readonly lacksStartRecords?: boolean;
  readonly faultIntervalMs: number;
  /** Factor on how long faults last. */
  readonly faultLength: number;
  readonly faultWeights: Readonly<Record<FaultKind, number>>;
  readonly changeIntervalMs: number;
  readonly operationIntervalMs: number;
  readonly operationWeights: Readonly<Record<OperationKind, number>>;
  /** Mean interval between changes of the votes; absent: never. */
  readonly votesIntervalMs?: number;
  /** Mean delay before a crashed process is restarted, and before a machine is powered on again. */
  readonly restartMs: number;
  readonly powerOnMs: number;
}

/** With fewer nodes one whose store is lost may have half of the votes. */
const LEAST_FOR_VOTES = 5;
/** Shorter than the settle time that outlets declare. */
const LONGEST_RIDE_THROUGH_MS = 1_500;

/**
 * The fewest nodes that can have a majority, or half of the votes and the tie-breaker. Where the votes change, one node
 * may have two.
 */
export function fewestOfMajority(dials: Dials, nodes: number): number {
  const { setup, votesIntervalMs, rings } = dials;
  if (isTwoNode(setup) || (setup.fencing === "none" && nodes === 2)) return 1;
  const one = votesIntervalMs === undefined ? 0 : 1;
  if (setup.quorum === "majority" && !changesModes(dials)) return Math.floor(nodes / 2) + 1 - one;
  if (setup.quorum === "quorumDevice") return fewestWithDevice(nodes, rings?.votes?.device ?? 0) - one;
  return Math.ceil(nodes / 2) - one;
}

/** Small clusters most often. */
function drawSize(random: Random, setup: Setup): number {
  if (isTwoNode(setup)) return 2;
  const least = setup.quorum === "arbiter" || setup.fencing === "none" ? 2 : 3;
  const size = Math.min(16, least + Math.floor(random.exponential(setup.quorum === "majority" ? 3 : 2)));
  if (fitsSize(setup, size)) return size;
  return fitsSize(setup, size - 1) ? size - 1 : size + 1;
}

/** Each seed has a few kinds in abundance and some not at all. */
function drawWeight(random: Random): number {
  const weight = random.chance(0.25) ? 0 : random.fraction();
  return weight * weight;
}

/** Faults that would leave little else to happen if they came as often as the others. */
const HIGHEST_WEIGHTS: Partial<Record<FaultKind, number>> = {
  "rack-loss": 0.3,
  blackout: 0.1,
  "disk-full": 0.3,
  "disk-fails": 0.3,
  "store-lost": 0.3,
  "bit-rot": 0.3,
  "agents-fail": 0.5,
  "agent-missing": 0.5,
  "device-fails": 0.5,
  "graceful-restart": 0.5,
  freeze: 0.2,
  "crash-all": 0.15,
};

function drawFaultWeights(random: Random, setup: Setup): Record<FaultKind, number> {
  const weights = tableOf(FAULT_KINDS, (kind) => Math.min(HIGHEST_WEIGHTS[kind] ?? 1, drawWeight(random.fork(kind))));
  // A tie-breaker matters only in a partition.
  if (setup.quorum !== "majority") weights.partition = Math.max(weights.partition, random.fraction());
  return weights;
}

/** With a lost store these may need an operator's recovery, so only runs without that fault have them. */
const NEED_STORES: readonly OperationKind[] = ["member-address", "member-replace", "mode-change"];

function drawOperationWeights(random: Random): Record<OperationKind, number> {
  return tableOf(OPERATION_KINDS, (kind) => (NEED_STORES.includes(kind) ? 0 : drawWeight(random.fork(kind))));
}

function drawDevices(random: Random, { fencing }: Setup, size: number): DeviceDials {
  return {
    durationMs: random.between(20, 2000),
    failRate: random.seldom(0.5),
    hangRate: random.seldom(0.1),
    lieRate: random.seldom(0.5),
    lagMs: random.seldom(4000),
    denyRate: random.seldom(0.3),
    misreadRate: random.seldom(0.3),
    lateRate: random.seldom(0.3),
    lateMs: random.between(1_000, 60_000),
    // Each node needs the storage's device to unfence itself.
    bannedNodes: fencing === "storage" || random.chance(0.5) ? 0 : random.integer(0, Math.max(0, size - 2)),
    rideThroughMs: fencing === "power" && random.chance(0.4) ? random.between(50, LONGEST_RIDE_THROUGH_MS) : 0,
    readsOff: false,
  };
}

function drawProcesses(random: Random): Pick<Dials, "planAsideMs"> {
  return random.chance(0.4) ? { planAsideMs: random.between(1, 300) } : {};
}

/** Draws the parameters of a run with faults. `nodes` fixes the cluster size. */
export function drawDials(random: Random, nodes: number | undefined, setup = PLAIN_SETUP): Dials {
  const size = nodes ?? drawSize(random.fork("size"), setup);
  const services = random.fork("services");
  const votes = random.fork("votes");
  const operations = random.fork("operations");
  const hasVotes = size >= LEAST_FOR_VOTES && setup.quorum !== "autoTieBreaker";
  const devices = drawDevices(random.fork("devices"), setup, size);
  const processes = drawProcesses(random.fork("processes"));
  return {
    setup,
    calm: false,
    nodes: size,
    network: {
      links: random.pick([1, 1, 2, 2, 3]),
      delayMs: random.between(0.05, 2),
      jitterMs: random.between(0.01, 5),
      lateRate: random.seldom(0.05),
      lateMs: random.between(5, 300),
      lossRate: random.seldom(0.2),
      duplicateRate: random.seldom(0.1),
    },
    disk: {
      syncMs: random.between(0.1, 8),
      slowRate: random.seldom(0.1),
      slowMs: random.between(10, 500),
      realStore: random.chance(0.2),
      forgetful: false,
    },
    agents: {
      durationMs: random.between(5, 800),
      failRate: random.seldom(0.1),
      hangRate: random.seldom(0.02),
      lieRate: random.seldom(0.02),
      deniesRunning: false,
    },
    devices,
    ...(setup.quorum === "arbiter" ? { arbiter: drawArbiter(random.fork("arbiter")) } : {}),
    ...(setup.backend === "engine" ? { rings: drawRings(random.fork("views"), setup) } : {}),
    ...(services.chance(0.3) ? { alerts: drawAlerts(services) } : {}),
    gatherMonitors: services.chance(0.5),
    ...processes,
    heartbeatIntervalMs: 200,
    detectionTimeoutMs: 1000,
    mainSilenceMs: 3000,
    fragmentBytes: random.pick([16, 32, 64]),
    threadDelayMs: random.pick([0, 0.05, 1]),
    clockDrift: random.seldom(0.001),
    primitives: random.integer(6, 9),
    stonithAction: random.pick(["off", "reboot"]),
    noQuorumPolicy: usesWatchdogs(setup) ? "stop" : random.pick(["stop", "stop", "freeze"]),
    startupProbes: true,
    faultIntervalMs: random.between(3_000, 9_000),
    faultLength: random.pick([0.5, 1, 1, 1, 3, 10]),
    faultWeights: drawFaultWeights(random.fork("faults"), setup),
    /** At least a hundred per run. */
    changeIntervalMs: random.between(800, 2_200),
    operationIntervalMs: operations.between(5_000, 25_000),
    operationWeights: drawOperationWeights(operations),
    ...(hasVotes && votes.chance(0.2) ? { votesIntervalMs: votes.between(15_000, 60_000) } : {}),
    /** In some runs a supervisor restarts it at once. */
    restartMs: random.between(500, 8_000) * (random.chance(0.25) ? 0.01 : 1),
    powerOnMs: random.between(3_000, 30_000),
  };
}

/** A device that works and reports correctly. */
export function workingDevice(devices: DeviceDials): DeviceDials {
  return { ...devices, failRate: 0, hangRate: 0, lieRate: 0, lagMs: 0, denyRate: 0, misreadRate: 0, lateRate: 0 };
}

/** The same parameters without any fault, and with more operations. */
export function withoutFaults(dials: Dials): Dials {
  const { network, disk, agents, devices, rings, arbiter, votesIntervalMs: _never, ...others } = dials;
  return {
    ...others,
    calm: true,
    network: { ...network, lossRate: 0, lateRate: 0 },
    disk: { ...disk, slowRate: 0 },
    agents: { ...agents, durationMs: Math.min(agents.durationMs, 200), failRate: 0, hangRate: 0, lieRate: 0 },
    devices: workingDevice(devices),
    ...(rings && {
      rings: { ...rings, doubtRate: 0, ...(rings.votes && { votes: { ...rings.votes, shiftRate: 0 } }) },
    }),
    ...(arbiter && { arbiter: { ...arbiter, delayMs: 20, lossRate: 0, lateRate: 0, failRate: 0, calmMs: 1e12 } }),
    faultWeights: NO_FAULTS,
    operationIntervalMs: 3_000,
  };
}

/** The same parameters with remote nodes. */
export function withRemotes(dials: Dials, random: Random): Dials {
  const remotes = drawRemotes(random);
  return { ...dials, remotes: dials.calm ? { ...remotes, faultWeights: {} } : remotes };
}

/** The same parameters, where only the owners of remote nodes fail. */
export function withFailingOwners(dials: Dials): Dials {
  const { remotes } = dials;
  if (remotes === undefined) return dials;

  const faultWeights = { "owner-lost": 1 };
  return {
    ...withoutFaults(dials),
    calm: false,
    operationWeights: NO_OPERATIONS,
    devices: { ...workingDevice(dials.devices), bannedNodes: 0 },
    remotes: { ...remotes, isOwnersOnly: true, hasGuest: false, allowsMigration: true, faultWeights },
  };
}

/** The same parameters, where nothing happens but drills. Agents and plans are fast, since the bound has no time for them. */
export function withDrills(drawn: Dials): Dials {
  const { remotes, planAsideMs, ...dials } = withoutFaults(drawn);
  if (remotes === undefined) return drawn;

  return {
    ...dials,
    ...(planAsideMs !== undefined && { planAsideMs: planAsideMs / 10 }),
    operationWeights: NO_OPERATIONS,
    agents: { ...dials.agents, durationMs: 10 },
    devices: { ...dials.devices, durationMs: 50, rideThroughMs: 0, bannedNodes: 0 },
    remotes: { ...remotes, hasDrills: true, allowsMigration: true, faultWeights: {} },
  };
}

/** The same parameters with enable-startup-probes=false. */
export function withoutProbes(dials: Dials): Dials {
  const operationWeights = { ...dials.operationWeights, "keep-services": 1 };
  return { ...dials, startupProbes: false, operationWeights };
}

/** The same parameters, where operators change the quorum mode. It needs datagrams and power fencing. */
export function withModeChanges({ votesIntervalMs: _never, ...dials }: Dials, random: Random): Dials {
  return {
    ...dials,
    arbiter: { ...(dials.arbiter ?? drawArbiter(random)), waitForAll: false },
    faultWeights: { ...dials.faultWeights, "store-lost": 0, "bit-rot": 0 },
    operationWeights: { ...dials.operationWeights, "mode-change": 3, "member-edit": 0 },
  };
}

export function changesModes({ operationWeights }: Dials): boolean {
  return operationWeights["mode-change"] > 0;
}

/** The same parameters, scaled down to run many seeds quickly. */
export function reduced(dials: Dials): Dials {
  return {
    ...dials,
    network: { ...dials.network, links: Math.min(2, dials.network.links) },
    primitives: 3,
    operationIntervalMs: Math.min(dials.operationIntervalMs, 12_000),
  };
}

function drawAlerts(random: Random): AlertDials {
  return { durationMs: random.between(5, 2_000), failRate: random.seldom(0.5), hangRate: random.seldom(0.1) };
}

/** One false failure detection in this interval does not prevent convergence. */
const FALSE_ALARM_MS = 600_000;

/**
 * The datagram loss rate at which a cluster can converge. A node is falsely suspected when all its heartbeats within
 * the detection timeout are lost on every link. With 20% loss on a single link, that happens every few seconds among
 * eleven nodes, and no view lasts. Such loss is a fault, and ends with the others.
 */
export function bearableLossRate({ nodes, network, heartbeatIntervalMs, detectionTimeoutMs }: Dials): number {
  const beats = Math.floor(detectionTimeoutMs / heartbeatIntervalMs);
  const chances = nodes * (nodes - 1) * (FALSE_ALARM_MS / heartbeatIntervalMs);
  return Math.exp(-Math.log(chances) / (beats * network.links));
}
