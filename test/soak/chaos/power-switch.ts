// Power control for the machines, used by fencing and by the campaign's own power cuts. It serves the directory that the fence device machine-power.ts reads
// and writes. It writes "off" once the machine is confirmed dead, and "on" before it boots.

import { existsSync, type FSWatcher, mkdirSync, readFileSync, renameSync, rmSync, watch, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Machine } from "./machine.ts";
import type { Timeline } from "./story.ts";

/** Delay from power-on until the init process starts. */
const SELF_TEST_MS = 500;

export interface PowerSwitchOptions {
  readonly folder: string;
  readonly machines: readonly Machine[];
  readonly story: Timeline;
  /** Injected bug: reports "off" without cutting power. */
  readonly lies: boolean;
}

export class PowerSwitch {
  readonly #options: PowerSwitchOptions;
  readonly #watcher: FSWatcher;
  readonly #timers = new Set<NodeJS.Timeout>();
  /** Serializes the operations on each machine. */
  readonly #last = new Map<Machine, Promise<void>>();
  #closed = false;
  #dead = false;
  readonly #powers = new Map<Machine, "on" | "off">();
  /** Machines that fencing asked to power off, in order. */
  readonly wishes: string[] = [];

  constructor(options: PowerSwitchOptions) {
    this.#options = options;
    mkdirSync(options.folder, { recursive: true });
    for (const machine of options.machines) this.#show(machine, "off");
    this.#watcher = watch(options.folder, (_, file) => this.#request(file ?? ""));
  }

  /** Cuts the power of a machine. Resolves when none of its processes is left. */
  cut(machine: Machine): Promise<void> {
    return this.#next(machine, async () => {
      await machine.cut();
      this.#show(machine, "off");
      this.#options.story.note("power", `${machine.name} is off`);
    });
  }

  /** Powers a machine on. Resolves when it has booted. */
  boot(machine: Machine): Promise<void> {
    return this.#next(machine, async () => {
      if (machine.on || this.#closed) return;
      this.#show(machine, "on");
      this.#options.story.note("power", `${machine.name} is on`);
      await machine.boot();
    });
  }

  /** Simulates a failure of the switch or its management network: it does not respond, and drops requests. */
  fail(dead: boolean): void {
    this.#dead = dead;
    for (const [machine, power] of this.#powers) this.#show(machine, power);
  }

  /** Stops serving requests and booting, and cuts all power. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#watcher.close();
    for (const timer of this.#timers) clearTimeout(timer);
    await Promise.all(this.#options.machines.map((machine) => this.cut(machine)));
  }

  #request(file: string): void {
    const machine = this.#options.machines.find(({ name }) => file === `${name}.wish`);
    const path = join(this.#options.folder, file);
    if (this.#dead || machine === undefined || !existsSync(path)) return;
    const [want = "", by = ""] = readFileSync(path, "utf8").trim().split(" ");
    this.#options.story.note("power", `${by} wants ${machine.name} ${want}`);
    if (want === "off") this.wishes.push(machine.name);
    if (want === "off" && this.#options.lies) this.#show(machine, "off");
    else if (want === "off") void this.cut(machine);
    else if (want === "on") {
      const timer = setTimeout(() => {
        this.#timers.delete(timer);
        void this.boot(machine);
      }, SELF_TEST_MS);
      this.#timers.add(timer);
    }
  }

  #next(machine: Machine, act: () => Promise<void>): Promise<void> {
    const done = (this.#last.get(machine) ?? Promise.resolve()).then(act);
    this.#last.set(machine, done);
    return done;
  }

  #show(machine: Machine, power: "on" | "off"): void {
    const path = join(this.#options.folder, `${machine.name}.power`);
    this.#powers.set(machine, power);
    if (this.#dead) {
      rmSync(path, { force: true });
      return;
    }
    writeFileSync(`${path}.new`, power);
    renameSync(`${path}.new`, path);
  }
}
