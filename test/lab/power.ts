// A power switch for machines that cannot see each other's processes. It serves the directory that the fence device
// machine-power.ts reads and writes. It writes "off" once a machine is confirmed dead, and "on" before it boots.

import { existsSync, type FSWatcher, mkdirSync, readFileSync, renameSync, rmSync, watch, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Machine } from "./machine.ts";
import type { Container } from "./machines/container.ts";

/** Delay from power-on until the init process starts. */
const SELF_TEST_MS = 500;

export interface PowerSwitchOptions<Kind> {
  readonly directory: string;
  readonly machines: readonly Kind[];
  start(machine: Kind): void;
  note?(text: string): void;
  /** Injected bug: reports "off" without cutting power. */
  readonly lies?: boolean;
}

export class PowerSwitch<Kind extends Machine & { readonly booted?: Promise<unknown> } = Container> {
  readonly #options: PowerSwitchOptions<Kind>;
  readonly #watcher: FSWatcher;
  readonly #timers = new Set<NodeJS.Timeout>();
  /** Serializes the operations on each machine. */
  readonly #last = new Map<Kind, Promise<void>>();
  #closed = false;
  #dead = false;
  readonly #powers = new Map<Kind, "on" | "off">();
  /** Machines that fencing asked to power off, in order. */
  readonly fenced: string[] = [];

  constructor(options: PowerSwitchOptions<Kind>) {
    this.#options = options;
    mkdirSync(options.directory, { recursive: true });
    for (const machine of options.machines) this.#show(machine, "off");
    this.#watcher = watch(options.directory, (_, file) => this.#request(file ?? ""));
  }

  /** Cuts the power of a machine. Resolves when none of its processes is left. */
  cut(machine: Kind): Promise<void> {
    return this.#next(machine, async () => {
      await machine.powerOff();
      this.#show(machine, "off");
      this.#options.note?.(`${machine.node.name} is off`);
    });
  }

  /** Powers a machine on. Resolves when it has booted. */
  boot(machine: Kind): Promise<void> {
    return this.#next(machine, async () => {
      if (machine.isRunning || this.#closed) return;
      this.#show(machine, "on");
      this.#options.note?.(`${machine.node.name} is on`);
      this.#options.start(machine);
      await machine.booted;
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
    const machine = this.#options.machines.find(({ node }) => file === `${node.name}.wish`);
    const path = join(this.#options.directory, file);
    if (this.#dead || machine === undefined || !existsSync(path)) return;
    const [want = "", by = ""] = readFileSync(path, "utf8").trim().split(" ");
    this.#options.note?.(`${by} wants ${machine.node.name} ${want}`);
    if (want === "off") this.fenced.push(machine.node.name);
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

  #next(machine: Kind, act: () => Promise<void>): Promise<void> {
    const done = (this.#last.get(machine) ?? Promise.resolve()).then(act);
    this.#last.set(machine, done);
    return done;
  }

  #show(machine: Kind, power: "on" | "off"): void {
    const path = join(this.#options.directory, `${machine.node.name}.power`);
    this.#powers.set(machine, power);
    if (this.#dead) {
      rmSync(path, { force: true });
      return;
    }
    writeFileSync(`${path}.new`, power);
    renameSync(`${path}.new`, path);
  }
}
