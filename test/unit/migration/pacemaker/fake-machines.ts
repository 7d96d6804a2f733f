// Machines with two cluster managers, for the steps of a handover. Each operation asserts what would harm a service on
// real ones.

import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import type { Journal, Sighting } from "../../../../runtime/migration/pacemaker/handover/journal.ts";
import type { Host, Manager, Source, Target } from "../../../../runtime/migration/pacemaker/handover/managers.ts";
import { conclude, handOver, type Outcome } from "../../../../runtime/migration/pacemaker/handover/sequence.ts";

/** Far more than the other nodes need for all their steps. */
const MAX_POLLS = 200;

export class Interruption extends Error {}
export class Stuck extends Error {}

class Daemon {
  isEnabled: boolean;
  isRunning: boolean;
  position: string | undefined;

  constructor(isUp: boolean) {
    this.isEnabled = isUp;
    this.isRunning = isUp;
  }

  reboot(): void {
    this.isRunning = this.isEnabled;
    this.position = undefined;
  }
}

export class FakeMachine {
  readonly old = new Daemon(true);
  readonly new = new Daemon(false);
  journal: Journal;
  boot = 1;
  isInstalled = false;
  isArmed = false;
  isReleased = false;
  /** The names of the attributes that the new manager has got; undefined before that step. */
  carried: readonly string[] | undefined;
  /** Counts down before and after each change, and interrupts the command at zero. */
  fuse = Number.POSITIVE_INFINITY;

  constructor(node: string, nodes: readonly string[]) {
    const sbd = { isRunning: false, watchdogDevice: "", watchdogTimeoutMs: 0, disks: [] };
    const survey = { epochMs: 0, node, cibXml: "", corosyncConf: "", sbd, secrets: [], problems: [] };
    const choices = { agreement: "same", words: [], enabledUnits: [] };
    this.journal = { direction: "forward", done: "checked", node, nodes: [...nodes], survey, ...choices };
  }

  reboot(): void {
    this.boot += 1;
    for (const daemon of [this.old, this.new]) daemon.reboot();
  }

  change(act: () => void): void {
    for (const step of [act, () => {}]) {
      this.fuse -= 1;
      if (this.fuse === 0) throw new Interruption();
      step();
    }
  }
}

export class FakeCluster {
  machines: readonly FakeMachine[];
  isOldInMaintenance = false;
  /** Without services, or who has put the new manager in maintenance. */
  newState: "empty" | "handover" | "operator" | "none" = "empty";
  obstacles: readonly string[] = [];
  oldSightings: Sighting[] = [];
  newSightings: Sighting[] = [];

  constructor(names: readonly string[]) {
    this.machines = names.map((name) => new FakeMachine(name, names));
  }

  powerOff(machine: FakeMachine): void {
    this.machines = this.machines.filter((one) => one !== machine);
  }

  /** The command on one machine. */
  async run(machine: FakeMachine, lost: readonly string[] = []): Promise<Outcome> {
    const host: Host = {
      lost,
      source: this.#source(machine),
      target: this.#target(machine),
      bootId: () => `${machine.boot}`,
      save: (journal) => machine.change(() => Object.assign(machine, { journal })),
      report: () => {},
      async waitFor(missing) {
        for (let polls = 0; (await missing()).length > 0; polls += 1) {
          if (polls === MAX_POLLS) throw new Stuck((await missing()).join());
          await setImmediate();
        }
      },
    };
    return conclude(host, await handOver(host, machine.journal));
  }

  #manager(machine: FakeMachine, side: "old" | "new"): Manager {
    const own = machine[side];
    const board = () => this.machines.map((one) => [one.journal.node, one[side].position ?? ""] as const);
    return {
      name: side === "old" ? "Pacemaker" : "Systole",
      publish: async (position) => (own.isRunning ? machine.change(() => Object.assign(own, { position })) : undefined),
      positions: async () => new Map(own.isRunning ? board() : []),
    };
  }

  #source(machine: FakeMachine): Source {
    const change = async (act: () => void) => machine.change(act);
    return {
      ...this.#manager(machine, "old"),
      isKeptInMaintenance: async () => this.isOldInMaintenance,
      freeze: async () => {
        assert.ok(
          this.machines.every((one) => one.isInstalled),
          "the new manager has started everywhere",
        );
        assert.ok(machine.old.isRunning);
        machine.change(() => Object.assign(this, { isOldInMaintenance: true }));
        return {
          bootId: `${machine.boot}`,
          digest: "",
          attributes: [{ name: "score", value: "1" }],
          tickets: [],
          secrets: [],
          sightings: this.oldSightings,
        };
      },
      confirmFrozen: async () => assert.ok(this.isOldInMaintenance, "a stop would stop the services"),
      disable: () => change(() => Object.assign(machine.old, { isEnabled: false })),
      stop: () =>
        change(() => {
          assert.ok(
            this.machines.every(({ journal }) => journal.snapshot),
            "a node that leaves loses its attributes",
          );
          Object.assign(machine.old, { isRunning: false, position: undefined });
        }),
      release: () =>
        change(() => {
          assert.ok(this.#isOldGone(), "a node that still runs the old manager would lose quorum");
          machine.isReleased = true;
        }),
    };
  }

  #target(machine: FakeMachine): Target {
    const change = async (act: () => void) => machine.change(act);
    return {
      ...this.#manager(machine, "new"),
      install: () => change(() => Object.assign(machine, { isInstalled: true })),
      start: () =>
        change(() => {
          assert.ok(machine.isInstalled);
          Object.assign(machine.new, { isEnabled: true, isRunning: true });
        }),
      arm: () =>
        change(() => {
          assert.ok(!machine.old.isRunning, "the old manager holds the watchdog");
          machine.isArmed = true;
        }),
      carry: ({ attributes }) =>
        change(() => {
          assert.ok(
            this.machines.every((one) => one.isArmed),
            "a restart would lose the attributes",
          );
          machine.carried = attributes.map(({ name }) => name);
        }),
      load: (_snapshot, wasInMaintenance) =>
        change(() => {
          assert.ok(this.#isOldGone() && this.machines.every((one) => one.carried && one.isReleased));
          assert.equal(this.newState, "empty");
          this.newState = wasInMaintenance ? "operator" : "handover";
        }),
      hasLoaded: async () => machine.new.isRunning && this.newState !== "empty",
      withdraw: () => change(() => Object.assign(machine.new, { position: undefined })),
      maintenance: async () => (this.newState === "empty" ? assert.fail("nothing is loaded") : this.newState),
      obstacles: async () => this.obstacles,
      sightings: async () => this.newSightings,
      leaveMaintenance: () => change(() => Object.assign(this, { newState: "none" })),
    };
  }

  #isOldGone(): boolean {
    return this.machines.every(({ old }) => !old.isRunning && !old.isEnabled);
  }
}
