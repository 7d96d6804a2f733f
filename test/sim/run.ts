// Runs one seed: the cluster forms, goes through its faults, is repaired, and must converge.

import { Random } from "../../runtime/sim/random.ts";
import {
  type Dials,
  drawDials,
  type FaultKind,
  type OperationKind,
  reduced,
  withDrills,
  withFailingOwners,
  withModeChanges,
  withoutFaults,
  withoutProbes,
  withRemotes,
} from "./dials.ts";
import { Faults } from "./faults.ts";
import type { Layer } from "./layer.ts";
import type { RemoteFaultKind } from "./remote/dials.ts";
import { withLeanMembers } from "./remote/lean.ts";
import { matches, type Setup, setupOfSeed, setupsFor, smallestSize } from "./setups.ts";
import { Trace } from "./trace.ts";
import type { Wire } from "./wire.ts";
import { type Counts, type Violation, World } from "./world.ts";

/** After the faults the cluster must converge within this time. */
const CONVERGENCE_BOUND_MS = 240_000;
/** It must then stay converged for this long. */
const STABLE_MS = 2_000;
/** Time for the cluster to form before faults begin. */
const QUIET_START_MS = 15_000;
/** The share of the seeds without faults. */
const FAULT_FREE_SHARE = 0.15;
/** The share of the seeds with enable-startup-probes=false. */
const WITHOUT_PROBES_SHARE = 0.1;
/** The share of the seeds with datagrams and power fencing in which the quorum mode changes. */
const MODE_CHANGE_SHARE = 0.4;
/** The share of the seeds with remote nodes in which only their owners fail. It takes a majority without the owner. */
const OWNERS_ONLY_SHARE = 0.4;
/** The share of the other such seeds that have drills. */
const DRILLS_SHARE = 0.35;
/** A run is aborted after this many violations: the first ones are the informative ones. */
const MAX_VIOLATIONS = 5;

export interface RunOptions {
  readonly seed: number;
  readonly nodes?: number;
  readonly minutes: number;
  readonly layer: Layer;
  /** What the setup must have. The seed chooses the rest. */
  readonly setup?: Partial<Setup>;
  /** The run has faults and probes, whatever the seed would choose. */
  readonly ordinary?: boolean;
  /** Few nodes and few resources. */
  readonly small?: boolean;
  /** Adds remote nodes, and sometimes a guest. */
  readonly remote?: boolean;
  /** Overrides some parameters after they were drawn. */
  readonly turn?: (dials: Dials) => Dials;
  /** Ends the run after this many violations. */
  readonly maxViolations?: number;
  /** Runs only this checker, for scenarios in which others would report too. */
  readonly checker?: string;
  /** The real codecs between the nodes; see wire.ts. */
  readonly wire?: Wire;
  /** Receives each line of the trace. */
  readonly print?: (line: string) => void;
}

export interface RunResult {
  readonly seed: number;
  readonly setup: Setup;
  readonly calm: boolean;
  readonly nodes: number;
  readonly violations: readonly Violation[];
  readonly hash: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly counts: Counts;
  readonly faults: Readonly<Record<FaultKind, number> & Partial<Record<RemoteFaultKind, number>>>;
  /** Completed operations. */
  readonly operations: Readonly<Record<OperationKind, number>>;
  readonly changesAsked: number;
  readonly changesDone: number;
  readonly datagrams: number;
  /** How often the arbiter has given its vote. */
  readonly votesGiven: number;
  readonly convergedAfterMs: number | undefined;
  /** The last lines of the trace, when it was not printed. */
  readonly tail: readonly string[];
}

/** Runs one seed. The same options give the same result, to the last bit of the trace's hash. */
export async function runSeed(options: RunOptions): Promise<RunResult> {
  const random = new Random(`seed-${options.seed}`);
  const dials = dialsOf(options, random.fork("dials"));
  const trace = new Trace(options.print);
  trace.line(0, "", `dials ${JSON.stringify(dials)}`);
  const world = new World(random, dials, options.layer, trace, options);
  const faults = new Faults(world, random.fork("faults"));
  const enough = (): boolean => world.violations.length >= (options.maxViolations ?? MAX_VIOLATIONS);

  for (const node of world.members) node.switchPower("on", "at the beginning");
  faults.remote?.powerOn("at the beginning");
  everySecond(world);
  world.operators.begin();
  await passTime(world, QUIET_START_MS, enough);
  faults.begin();
  world.arbiter?.begin((text) => world.note("", text));
  await passTime(world, options.minutes * 60_000, enough);
  faults.heal();
  world.arbiter?.heal();
  world.operators.repair();
  world.observe({ seen: "healed" });
  const convergedAfterMs = enough() ? undefined : await converge(world, options.layer, enough);
  if (!enough()) world.observe({ seen: "end" });
  return {
    seed: options.seed,
    setup: dials.setup,
    calm: dials.calm,
    nodes: dials.nodes,
    violations: world.violations,
    hash: trace.hash,
    simulatedMs: world.nowMs,
    events: world.queue.taken,
    counts: world.counts,
    faults: { ...faults.counts, ...faults.remote?.counts },
    operations: world.operators.operations.completed,
    changesAsked: world.operators.asked,
    changesDone: world.operators.done,
    datagrams: world.network.sent,
    votesGiven: world.arbiter?.replaced ?? 0,
    convergedAfterMs,
    tail: trace.tail,
  };
}

function dialsOf(options: RunOptions, random: Random): Dials {
  const { seed, nodes, setup: wanted = {}, small, remote, ordinary, layer, turn } = options;
  const setup = setupOfSeed(seed, remote === true ? withRemoteFencing(seed, wanted, nodes) : wanted, nodes);
  let dials = drawDials(random, nodes ?? (small === true ? smallestSize(setup) : undefined), setup);
  if (small === true) dials = reduced(dials);
  if (ordinary !== true && layer.name === "all") {
    if (random.fork("calm").chance(FAULT_FREE_SHARE)) dials = withoutFaults(dials);
    if (random.fork("probes").chance(WITHOUT_PROBES_SHARE)) dials = withoutProbes(dials);

    const modes = random.fork("modes");
    const fitsAllModes = matches(setup, { backend: "datagrams", fencing: "power" }) && !dials.calm && remote !== true;
    if (fitsAllModes && modes.chance(MODE_CHANGE_SHARE)) dials = withModeChanges(dials, modes);
  }
  if (remote === true) {
    dials = withRemotes(dials, random.fork("remotes"));
    if (small === true) dials = withLeanMembers(dials, random.fork("lean"));
    const maySpareRemotes = ordinary !== true && !dials.calm && dials.nodes > 2;
    if (maySpareRemotes && random.fork("owners").chance(OWNERS_ONLY_SHARE)) dials = withFailingOwners(dials);
    else if (maySpareRemotes && random.fork("drills").chance(DRILLS_SHARE)) dials = withDrills(dials);
  }
  return turn?.(dials) ?? dials;
}

/** Two of seven seeds have watchdogs. Seven, because it shares no factor with the number of setups. */
function withRemoteFencing(seed: number, wanted: Partial<Setup>, nodes: number | undefined): Partial<Setup> {
  const watchdogs = { fencing: "watchdog", ...wanted } as const;
  return seed % 7 < 2 && setupsFor(watchdogs, nodes).length > 0 ? watchdogs : { fencing: "power", ...wanted };
}

export async function passTime(world: World, untilMs: number, enough = (): boolean => false): Promise<void> {
  while (!world.queue.runUntil(untilMs, enough)) await settled();
}

/** Resolves when all pending promise callbacks have run. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

export function everySecond(world: World): void {
  world.queue.after(1_000, () => {
    world.observe({ seen: "second" });
    everySecond(world);
  });
}

/** Advances time until the cluster converges and stays so; undefined on timeout. */
async function converge(world: World, layer: Layer, enough: () => boolean): Promise<number | undefined> {
  const healedAt = world.nowMs;
  let convergedSince: number | undefined;
  while (world.nowMs < healedAt + CONVERGENCE_BOUND_MS && !enough()) {
    await passTime(world, world.nowMs + 500, enough);
    const missing = world.operators.repaired ? layer.whatIsMissing(world) : "the operators have not finished";
    if (missing !== undefined) convergedSince = undefined;
    else {
      convergedSince ??= world.nowMs;
      if (world.nowMs - convergedSince >= STABLE_MS) return convergedSince - healedAt;
    }
  }
  return undefined;
}
