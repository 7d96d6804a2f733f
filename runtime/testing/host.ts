// Simulated host of a test cluster: power, disk, services and the Systole process, which starts at boot.

import type { Element } from "../kernel/cib/element.ts";
import type { Incarnation } from "../kernel/membership/view.ts";
import { Clock } from "../sim/clock.ts";
import { RecordDisk } from "../sim/disk.ts";
import type { SimEnvironment, SimMachine } from "../sim/environment.ts";
import type { ResourceState } from "../sim/observations.ts";
import type { DiskOptions } from "../sim/options.ts";
import { Process } from "../sim/process.ts";
import type { Random } from "../sim/random.ts";
import { Watchdog } from "../sim/watchdog.ts";
import type { AgentRunner } from "./agent-runner.ts";
import type { AlertRunner } from "./alert-runner.ts";

/** Mean time from power-on to the start of Systole. */
const BOOT_MS = 1_000;
/** Mean time until the supervisor restarts Systole. */
const RESTART_MS = 1_000;

export interface HostComponents {
  readonly services: AgentRunner;
  readonly sinks: AlertRunner | undefined;
  readonly hasWatchdog: boolean;
}

export class SimulatedHost implements SimMachine {
  readonly id: number;
  readonly name: string;
  readonly random: Random;
  readonly clock = new Clock(1, 0);
  readonly disk: RecordDisk;
  readonly agents: AgentRunner;
  readonly sinks: AlertRunner | undefined;
  readonly watchdog?: Watchdog;
  readonly #harness: SimEnvironment;
  readonly #initialCib: Element;
  #power: "on" | "off" = "off";
  #process: Process | undefined;
  #incarnation: Incarnation = 0;
  /** Incremented at each power change, which cancels a scheduled start. */
  #powerEpoch = 0;
  boots = 0;

  constructor(
    harness: SimEnvironment,
    node: { readonly id: number; readonly name: string },
    random: Random,
    disk: DiskOptions,
    initialCib: Element,
    createComponents: (machine: SimulatedHost) => HostComponents,
  ) {
    this.#harness = harness;
    this.#initialCib = initialCib;
    this.id = node.id;
    this.name = node.name;
    this.random = random;
    this.disk = new RecordDisk(harness.queue, random.fork("disk"), disk, (text) => harness.violation("disk", text));
    const { services, sinks, hasWatchdog } = createComponents(this);
    this.agents = services;
    this.sinks = sinks;
    // After a reset by its watchdog, the host stays off until the test boots it, like any fenced node.
    if (hasWatchdog) this.watchdog = new Watchdog(harness.queue, 1, () => this.switchPower("off", "by its watchdog"));
    harness.network.attach(node.id, (from, link, datagram) => this.#process?.receive(from, link, datagram));
  }

  get power(): "on" | "off" {
    return this.#power;
  }

  get life(): Process | undefined {
    return this.#process;
  }

  state(resource: string): ResourceState {
    return this.#power === "off" ? "stopped" : this.agents.state(resource);
  }

  active(): readonly string[] {
    return this.#power === "off" ? [] : this.agents.active();
  }

  switchPower(power: "on" | "off", why: string): void {
    if (power === this.#power) return;
    this.#power = power;
    this.#powerEpoch += 1;
    this.#harness.observe({ seen: "power", node: this, power, why });
    if (power === "on") {
      this.boots += 1;
      this.clock.boot(this.#harness.queue.nowMs, 0);
      this.#startAfter(this.random.exponential(BOOT_MS));
      return;
    }
    this.watchdog?.disarm();
    this.#stopProcess(true);
    this.agents.killed();
  }

  processEnds(clean: boolean, why: string): void {
    const process = this.#process;
    if (process === undefined) return;
    this.#stopProcess(false);
    this.#harness.observe({ seen: "ended", node: this, incarnation: process.incarnation, clean, why });
    this.#startAfter(this.random.exponential(RESTART_MS));
  }

  #startAfter(delayMs: number): void {
    const powerEpoch = this.#powerEpoch;
    this.#harness.queue.after(delayMs, () => {
      // Systole does not start on a host that its watchdog is about to reset.
      if (powerEpoch !== this.#powerEpoch || this.#process !== undefined || this.watchdog?.isArmed === true) return;
      this.disk.open(this.#initialCib, (initial) => {
        this.#incarnation += 1;
        this.#process = new Process(this.#harness, this, this.#incarnation, initial);
        this.#harness.observe({ seen: "started", node: this, incarnation: this.#incarnation });
        this.#process.start();
      });
    });
  }

  #stopProcess(powerLost: boolean): void {
    this.#process?.end();
    this.#process = undefined;
    this.agents.processEnded();
    this.sinks?.forget();
    this.disk.interrupt(powerLost);
  }
}
