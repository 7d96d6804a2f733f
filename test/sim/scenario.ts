// Clusters for scripted scenarios: the seed chooses the timings, and only the script causes faults.

import assert from "node:assert/strict";
import { versionOf } from "../../runtime/kernel/cib/version.ts";
import { standbyEdits } from "../../runtime/model/edits/cluster.ts";
import { Random } from "../../runtime/sim/random.ts";
import type { Computer } from "./computer.ts";
import { singleResources } from "./configuration.ts";
import { type Dials, drawDials, NO_OPERATIONS, reduced, withoutFaults } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import { newestCib } from "./operations/script.ts";
import { passTime } from "./run.ts";
import { type Setup, setupName, setupOfSeed } from "./setups.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

/** Until the cluster is founded and its services run. */
const FOUNDED_MS = 40_000;
/** The mean. Hardly any switch takes ten times as long, so the power is off within a head start. */
const SWITCHING_MS = 400;

export interface ScenarioOptions {
  readonly seed: number;
  readonly setup: Partial<Setup>;
  /** Default 2. */
  readonly nodes?: number;
  readonly turn?: (dials: Dials) => Dials;
}

export class Scenario {
  readonly random: Random;
  readonly world: World;
  /** For assertions. */
  readonly name: string;
  /** The machines that have lost power since the cluster was founded, in order. */
  readonly poweredOff: Computer[] = [];

  constructor({ seed, setup: wanted, nodes = 2, turn = (dials) => dials }: ScenarioOptions) {
    const setup = setupOfSeed(seed, wanted, nodes);
    this.name = `seed ${seed}, ${nodes} nodes, ${setupName(setup)}`;
    this.random = new Random(`scenario-${seed}`);
    const dials = turn(quietDials(this.random.fork("dials"), nodes, setup));
    this.world = new World(this.random, dials, allLayers, new Trace(undefined), {});
  }

  async found(): Promise<this> {
    const { world } = this;
    for (const node of world.members) node.switchPower("on", "at the beginning");
    world.operators.begin();
    await this.pass(FOUNDED_MS + this.random.between(0, 1_000));
    assert.ok(this.runsAllOn(world.members), `${this.name}: not founded`);

    const { observe } = world;
    world.observe = (observation) => {
      const isOff = observation.seen === "power" && observation.power === "off";
      if (isOff) this.poweredOff.push(...world.nodes.filter((node) => node === observation.node));
      observe.call(world, observation);
    };
    return this;
  }

  /** Ends early once `isDone` holds. */
  async pass(durationMs: number, isDone = (): boolean => false): Promise<void> {
    const { world } = this;
    const untilMs = world.nowMs + durationMs;
    while (world.nowMs < untilMs && !isDone()) await passTime(world, Math.min(untilMs, world.nowMs + 500));
  }

  /** Two halves, in random order. */
  halves(): readonly [readonly Computer[], readonly Computer[]] {
    const nodes = this.random.shuffled(this.world.members);
    return [nodes.slice(0, nodes.length / 2), nodes.slice(nodes.length / 2)];
  }

  /** Returns the repair. */
  partition(...sides: readonly (readonly Computer[])[]): () => void {
    return this.world.network.partition(sides.map((side) => side.map(({ id }) => id)));
  }

  async standby(nodes: readonly Computer[]): Promise<void> {
    for (const { name } of nodes) {
      const cib = newestCib(this.world.members) ?? assert.fail(`${this.name}: no quorum`);
      const planned = standbyEdits(cib, name);
      assert.ok("edits" in planned);
      const outcomes: string[] = [];
      this.world.operators.change("standby", planned.edits, versionOf(cib), ({ outcome }) => outcomes.push(outcome));
      await this.pass(10_000, () => outcomes.length > 0);
      assert.deepEqual(outcomes, ["done"], this.name);
    }
  }

  runsAllOn(nodes: readonly Computer[]): boolean {
    return singleResources(this.world.dials).every((service) =>
      nodes.some((node) => node.state(service) === "running"),
    );
  }

  assertNoViolation(): void {
    assert.deepEqual(this.world.violations, [], this.name);
  }
}

function quietDials(random: Random, nodes: number, setup: Setup): Dials {
  const dials = withoutFaults(reduced(drawDials(random, nodes, setup)));
  return {
    ...dials,
    calm: false,
    changeIntervalMs: 1e9,
    operationWeights: NO_OPERATIONS,
    devices: { ...dials.devices, durationMs: random.between(20, SWITCHING_MS), bannedNodes: 0 },
    ...(dials.arbiter && { arbiter: { ...dials.arbiter, waitForAll: false } }),
  };
}
