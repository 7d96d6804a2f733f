// Tests restores from a backup, recoveries (`systole cib recover --accept-loss`), and the return of the nodes that have
// missed them.
//
// Each test writes numbered values to a register, which is a cluster property. The value that a node ends up with shows
// whose configuration has won. `life` is the Systole process of a node, and undefined while none runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OVERRIDE_LIFETIME_MS } from "../../runtime/kernel/cib/carried.ts";
import type { LogSnapshot } from "../../runtime/kernel/messages.ts";
import { sharedRecord, sharedRecordEdit } from "../../runtime/model/records/shared-record.ts";
import { votersText } from "../../runtime/services/controller/voters.ts";
import type { Computer } from "./computer.ts";
import { REGISTER_PATH, readRegisters, registerElement } from "./configuration.ts";
import type { Observation } from "./observations.ts";
import { Scenario, type ScenarioOptions } from "./scenario.ts";

const SETTLE_MS = 40_000;

/** A simulated cluster, with the actions of its operator. Machines stay off until the test starts them. */
class Site {
  readonly scenario: Scenario;
  /** Each node that has reported discarded changes, with their values: "n2: value-3,value-4". */
  readonly discards: string[] = [];
  /** The nodes that have given up a restored backup. */
  readonly droppedRestores: string[] = [];
  onObservation: (seen: Observation) => void = () => {};
  readonly #done = new Set<string>();

  constructor(scenario: Scenario) {
    this.scenario = scenario;
    const { world } = scenario;
    const { observe } = world;
    world.observe = (seen) => {
      if (seen.seen === "event" && seen.event.code === "changes-discarded")
        this.discards.push(`${seen.node.name}: ${seen.event.text.match(/value-\d/g)}`);
      if (seen.seen === "event" && seen.event.code === "restore-dropped") this.droppedRestores.push(seen.node.name);
      if (seen.seen === "change-answered" && seen.outcome.outcome === "done") this.#done.add(seen.requestId);
      observe.call(world, seen);
      this.onObservation(seen);
    };
  }

  node(id: number): Computer {
    return this.scenario.world.members[id - 1] ?? assert.fail(`no node ${id}`);
  }

  /** The value of the register on each node, in the order of the ids; undefined for a node that is down. */
  get registers(): (number | undefined)[] {
    return this.scenario.world.members.map(({ life }) => life?.cib && readRegisters(life.cib)[0]);
  }

  /** The ids of the nodes that are in a primary view, and so may change the configuration. */
  get primaries(): number[] {
    return this.scenario.world.members.filter(({ life }) => life?.standing?.primary).map(({ id }) => id);
  }

  backup(id: number): LogSnapshot {
    return this.node(id).life?.brain.stored ?? assert.fail(`node ${id} does not run`);
  }

  /** The voters in the configuration of a node, as ID:VOTES: "1:1 2:1". */
  voters(id: number): string | undefined {
    return votersText(this.backup(id).cib);
  }

  power(state: "on" | "off", ...ids: number[]): Promise<void> {
    for (const id of ids) {
      this.node(id).staysStopped = false;
      this.node(id).switchPower(state, "test");
    }
    return this.scenario.pass(state === "on" ? SETTLE_MS : 10_000);
  }

  /** Stops the node cleanly, and then powers it off. */
  async stop(id: number): Promise<void> {
    this.node(id).life?.input({ type: "shutdown" });
    await this.scenario.pass(SETTLE_MS);
    await this.power("off", id);
  }

  /** Restores onto empty disks, and starts the nodes. */
  restore(backup: LogSnapshot, ...ids: number[]): Promise<void> {
    for (const id of ids) {
      this.node(id).disk.lose();
      this.node(id).restore(backup);
    }
    return this.power("on", ...ids);
  }

  /** Confirms on node `id` that the `lost` nodes are off. */
  async confirm(id: number, lost: readonly number[]): Promise<void> {
    for (const { name } of lost.map((other) => this.node(other))) {
      const request = {
        id: `off-${this.scenario.world.nowMs}`,
        request: "fence-confirm",
        node: name,
        who: "test",
      } as const;
      this.node(id).life?.input({ type: "request", request });
      await this.scenario.pass(2_000);
    }
  }

  /** Confirms that the `lost` nodes are off, and then accepts data loss on node `id`. */
  async recover(id: number, lost: readonly number[] = []): Promise<void> {
    await this.confirm(id, lost);
    this.node(id).life?.input({ type: "start-override" });
    await this.scenario.pass(10_000);
  }

  /** Sets the register through node `id`, and asserts that the change is acknowledged. */
  async write(id: number, value: number): Promise<void> {
    const { life } = this.node(id);
    const why = `value-${value}`;
    const edits = [{ edit: "put", parent: REGISTER_PATH, element: registerElement(0, value) } as const];
    life?.input({ type: "change", request: { id: why, who: "test", why, edits } });
    await this.scenario.pass(2_000);
    assert.ok(this.#done.has(why), `${why}: ${life?.standing?.reason}`);
  }
}

/** A running cluster whose register has the value 2, and a backup in which it has the value 1. */
async function cluster(nodes: number, setup: ScenarioOptions["setup"] = { quorum: "majority", fencing: "none" }) {
  const scenario = new Scenario({
    seed: 0,
    nodes,
    setup: { backend: "datagrams", ...setup },
    // Nothing restarts or powers on by itself.
    turn: (dials) => ({ ...dials, restartMs: 1e9, powerOnMs: 1e9 }),
  });
  const site = new Site(await scenario.found());
  await site.write(1, 1);
  const backup = site.backup(1);
  await site.write(1, 2);
  return { site, backup };
}

test("a recovery removes the agents' shared records, which the lost nodes may have changed", async () => {
  const { site } = await cluster(3);
  const edits = [sharedRecordEdit(site.backup(1).cib, "db", "n1 is in sync")];
  site.node(1).life?.input({ type: "change", request: { id: "record", who: "test", why: "a record", edits } });
  await site.scenario.pass(2_000);
  await site.power("off", 2, 3);
  assert.equal(sharedRecord(site.backup(1).cib, "db"), "n1 is in sync");

  await site.recover(1, [2, 3]);
  assert.deepEqual([site.primaries, sharedRecord(site.backup(1).cib, "db")], [[1], undefined]);
});

const SETUPS: readonly ScenarioOptions["setup"][] = [
  { quorum: "twoNode", fencing: "power" },
  { quorum: "arbiter", fencing: "power" },
  { quorum: "majority", fencing: "none" },
];

for (const setup of SETUPS) {
  test(`changes after a recovery win, and the node that returns names what it loses: ${setup.quorum}`, async () => {
    const { site } = await cluster(2, setup);
    await site.stop(1);
    for (const value of [3, 4]) await site.write(2, value);
    await site.power("off", 2);

    await site.power("on", 1);
    await site.recover(1, [2]);
    await site.write(1, 5);
    await site.power("on", 2);

    assert.deepEqual([site.registers, site.discards, site.voters(1)], [[5, 5], ["n2: value-3,value-4"], "1:1 2:1"]);
  });

  test(`a stray restore loses against the survivor of a pair: ${setup.quorum}`, async () => {
    const { site, backup } = await cluster(2, setup);
    await site.stop(1);
    await site.restore(backup, 1);

    assert.deepEqual([site.registers, site.primaries, site.droppedRestores], [[2, 2], [1, 2], ["n1"]]);
  });

  test(`the survivor of a pair removes its dead peer, and restarts alone: ${setup.quorum}`, async () => {
    const { site } = await cluster(2, setup);
    await site.stop(2);
    const command = { command: "remove", node: "n2" } as const;
    site.node(1).life?.input({ type: "request", request: { id: "remove", request: "roster", who: "test", command } });
    await site.scenario.pass(5_000);
    await site.power("off", 1);
    await site.power("on", 1);

    assert.deepEqual([site.voters(1), site.primaries], ["1:1", [1]]);
  });

  test(`a restored pair continues on one node again: ${setup.quorum}`, async () => {
    const { site, backup } = await cluster(2, setup);
    await site.stop(1);
    await site.power("off", 2);
    await site.restore(backup, 1, 2);
    await site.stop(2);

    assert.deepEqual([site.registers[0], site.primaries], [1, [1]]);
  });
}

test("a node that is only behind a recovery loses nothing", async () => {
  const { site } = await cluster(2);
  await site.power("off", 1, 2);
  await site.power("on", 1);
  await site.recover(1, [2]);
  await site.write(1, 3);
  await site.power("on", 2);

  assert.deepEqual([site.registers, site.discards], [[3, 3], []]);
});

/**
 * Two nodes that were recovered separately: n1 has written 3, and n2 has written 4. n2 runs, and n1 has just returned.
 */
async function rivalPair(): Promise<Site> {
  const { site } = await cluster(2);
  await site.power("off", 1, 2);
  await site.power("on", 1);
  await site.recover(1, [2]);
  await site.write(1, 3);
  await site.power("off", 1);
  await site.power("on", 2);
  await site.recover(2, [1]);
  await site.write(2, 4);

  await site.power("on", 1);
  return site;
}

test("the waiting side of a conflict keeps waiting when it loses contact, until the operator chooses it", async () => {
  const site = await rivalPair();

  await site.power("off", 2);
  await site.scenario.pass(SETTLE_MS);
  assert.deepEqual([site.primaries, site.node(1).active()], [[], []]);

  await site.recover(1, [2]);
  assert.deepEqual(site.primaries, [1]);
});

for (const [chosen, value, discard] of [
  [1, 3, "n2: value-4"],
  [2, 4, "n1: value-3"],
] as const) {
  test(`if both nodes were recovered, the running one goes on until the operator chooses: n${chosen}`, async () => {
    const site = await rivalPair();
    assert.deepEqual([site.registers, site.primaries, site.node(1).active()], [[3, 4], [2], []]);
    assert.ok(site.scenario.runsAllOn([site.node(2)]));
    for (const id of [1, 2]) assert.match(site.node(id).life?.standing?.rivalry ?? "", /cib recover --accept-loss/);

    await site.recover(chosen);
    assert.deepEqual([site.registers, site.primaries, site.discards], [[value, value], [1, 2], [discard]]);
  });
}

test("a recovered node is the only voter, restarts alone, and wins against the old majority", async () => {
  const { site } = await cluster(3, { quorum: "majority", fencing: "power" });
  await site.power("off", 1);
  await site.write(2, 3);
  await site.power("off", 2, 3);
  await site.power("on", 1);
  await site.recover(1, [2, 3]);
  assert.equal(site.voters(1), "1:1");

  await site.power("off", 1);
  await site.power("on", 1);
  await site.write(1, 4);
  await site.power("on", 2, 3);

  assert.deepEqual([site.registers, site.voters(1)], [[4, 4, 4], "1:1 2:1 3:1"]);
  assert.deepEqual(site.discards.sort(), ["n2: value-3", "n3: value-3"]);
});

test("an accepted loss does not decide a later failure, and lapses", async () => {
  const { site } = await cluster(3);
  // The loss is accepted before the failure.
  await site.recover(1);
  await site.power("off", 2, 3);
  await site.confirm(1, [2, 3]);
  assert.deepEqual(site.primaries, []);

  // The acceptance expires before the confirmation.
  await site.power("off", 1);
  await site.power("on", 1);
  await site.recover(1);
  await site.scenario.pass(OVERRIDE_LIFETIME_MS);
  await site.confirm(1, [2, 3]);
  assert.deepEqual(site.primaries, []);

  await site.power("off", 1);
  await site.power("on", 1);
  await site.recover(1);
  await site.confirm(1, [2, 3]);
  assert.deepEqual(site.primaries, [1]);
});

test("one restored node gives an old store no quorum, and a restored majority wins against it", async () => {
  const { site, backup } = await cluster(3);
  await site.power("off", 2, 3);
  await site.restore(backup, 2);
  assert.deepEqual(site.primaries, []);

  await site.restore(backup, 3);
  assert.deepEqual([site.registers, site.primaries, site.discards], [[1, 1, 1], [1, 2, 3], ["n1: value-2"]]);
});

test("different backups wait, and a recovery takes that of its node", async () => {
  const { site, backup } = await cluster(3);
  const later = site.backup(1);
  await site.power("off", 1, 2, 3);
  await site.restore(later, 1);
  await site.restore(backup, 2);
  assert.deepEqual(site.primaries, []);

  await site.recover(2);
  assert.deepEqual([site.registers, site.primaries, site.droppedRestores], [[1, 1, undefined], [1, 2], ["n1"]]);
});

test("a backup that is restored twice gives two eras, and the late node waits unfenced", async () => {
  const { site, backup } = await cluster(3, { quorum: "majority", fencing: "power" });
  await site.power("off", 1, 2, 3);
  await site.restore(backup, 1, 2, 3);
  for (const value of [3, 4]) await site.write(3, value);
  await site.power("off", 1, 2, 3);
  await site.restore(backup, 1, 2);
  await site.power("on", 3);
  await site.write(1, 5);
  assert.deepEqual(
    [site.registers, site.primaries],
    [
      [5, 5, 4],
      [1, 2],
    ],
  );
  assert.ok(site.scenario.runsAllOn([site.node(1), site.node(2)]));

  await site.recover(2);
  assert.deepEqual([site.registers, site.discards], [[5, 5, 5], ["n3: value-3,value-4"]]);
});

test("a founding resumes after a power cut between two adoptions", async () => {
  const { site, backup } = await cluster(3);
  await site.power("off", 1, 2, 3);
  // Cut the power of n2 as soon as the first node writes that it adopts the new primary view.
  site.onObservation = (seen) => {
    if (seen.seen !== "persisting" || !seen.records.some(({ record }) => record === "adopt")) return;
    site.onObservation = () => {};
    site.scenario.world.queue.after(0, () => site.node(2).switchPower("off", "test"));
  };
  await site.restore(backup, 1, 2);
  assert.deepEqual([site.primaries, site.backup(1).position.intact], [[], true]);

  await site.power("on", 2);
  assert.deepEqual([site.primaries, site.droppedRestores], [[1, 2], []]);
});

test("a single node starts from its backup", async () => {
  const { site, backup } = await cluster(1);
  await site.power("off", 1);
  await site.restore(backup, 1);

  assert.deepEqual([site.registers, site.primaries], [[1], [1]]);
});

for (const isReplaced of [true, false])
  test(`a pair that loses a store and the arbiter's data waits for a recovery, ${isReplaced ? "with" : "without"} its peer`, async () => {
    const { site } = await cluster(2, { quorum: "arbiter", fencing: "power" });
    site.scenario.world.arbiter?.forget();
    await site.power("off", 2);
    site.node(2).disk.lose();
    if (isReplaced) await site.power("on", 2);
    assert.deepEqual(site.primaries, []);

    await site.recover(1, isReplaced ? [] : [2]);
    assert.deepEqual([site.primaries, site.registers[0]], [isReplaced ? [1, 2] : [1], 2]);
  });
