// The simulated machine of a remote or guest node: power, a watchdog, the file with its owner, and the daemon, which a
// supervisor restarts. A subclass supplies the agents.

import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ResourceIdentity } from "../services/calls.ts";
import type { DaemonMessage, OwnerMessage, Ownership } from "../services/remote/contract.ts";
import { Clock } from "./clock.ts";
import { type DaemonEnvironment, type DaemonMachine, DaemonProcess } from "./daemon-process.ts";
import type { AgentHost } from "./environment.ts";
import type { LinkEnd, LinkHandler, Listener } from "./links.ts";
import type { ResourceState } from "./observations.ts";
import type { Random } from "./random.ts";
import { Watchdog } from "./watchdog.ts";

export interface RemoteMachineOptions {
  /** Its address in the network. The cluster knows it by its name alone. */
  readonly id: NodeId;
  readonly name: string;
  readonly random: Random;
  readonly clockRate: number;
  /** Mean times from power-on to the start of the daemon, from its exit to its restart, and of a write. */
  readonly bootMs: number;
  readonly restartMs: number;
  readonly syncMs: number;
  /** False: the machine stays off after a reset by its watchdog. */
  readonly bootsAfterReset: boolean;
}

export abstract class RemoteMachine implements DaemonMachine, Listener {
  readonly isRemote = true;
  readonly id: NodeId;
  readonly name: string;
  readonly random: Random;
  readonly clock: Clock;
  readonly watchdog: Watchdog;
  abstract readonly agents: AgentHost & { open?(boot: string): unknown; processEnded(): void };
  ownership: Ownership | undefined;
  /** Why writes fail. */
  diskFailure: string | undefined;
  boots = 0;
  readonly #environment: DaemonEnvironment;
  readonly #options: RemoteMachineOptions;
  #power: "on" | "off" = "off";
  #process: DaemonProcess | undefined;
  #incarnation: Incarnation = 0;
  #lastWriteMs = 0;

  constructor(environment: DaemonEnvironment, options: RemoteMachineOptions) {
    this.#environment = environment;
    this.#options = options;
    this.id = options.id;
    this.name = options.name;
    this.random = options.random;
    this.clock = new Clock(options.clockRate, 0);
    this.watchdog = new Watchdog(environment.queue, 1 + this.random.fork("watchdog").between(-0.01, 0.01), () => {
      this.switchPower("off", "by its watchdog");
      if (options.bootsAfterReset) this.switchPower("on", "again");
    });
    environment.links.listen(this);
  }

  abstract state(resource: string): ResourceState;
  abstract active(): readonly string[];
  abstract recorded(): readonly ResourceIdentity[];

  get boot(): string {
    return `${this.name}.${this.boots}`;
  }

  get power(): "on" | "off" {
    return this.#power;
  }

  get life(): DaemonProcess | undefined {
    return this.#process;
  }

  accept(end: LinkEnd<DaemonMessage>): LinkHandler<OwnerMessage> | undefined {
    return this.#process?.accept(end);
  }

  switchPower(power: "on" | "off", why: string): void {
    if (power === this.#power) return;
    this.#power = power;
    this.#environment.observe({ seen: "power", node: this, power, why });

    if (power === "off") {
      this.watchdog.disarm();
      this.#endProcess(`power off ${why}`);
      this.agents.killed();
      return;
    }
    this.boots += 1;
    this.clock.boot(this.#environment.queue.nowMs, this.random.between(0, 1_000));
    this.#startAfter(this.#options.bootMs);
  }

  processEnds(why: string): void {
    if (this.#process === undefined) return;
    this.#endProcess(why);
    this.#startAfter(this.#options.restartMs);
  }

  /** Writes the ownership to disk. Writes complete in order, and an unfinished write is lost when its process ends. */
  saveOwnership(ownership: Ownership, done: (problem: string | undefined) => void): void {
    const { queue } = this.#environment;
    const writer = this.#process;
    this.#lastWriteMs = Math.max(this.#lastWriteMs, queue.nowMs) + this.random.exponential(this.#options.syncMs);

    queue.at(this.#lastWriteMs, () => {
      if (this.#process !== writer) return;
      if (this.diskFailure === undefined) this.ownership = ownership;
      done(this.diskFailure);
    });
  }

  createProcess(incarnation: Incarnation): DaemonProcess {
    return new DaemonProcess(this.#environment, this, incarnation);
  }

  #startAfter(meanMs: number): void {
    const { boots } = this;
    this.#environment.queue.after(this.random.exponential(meanMs), () => {
      // The daemon does not start on a machine that its watchdog is about to reset.
      if (this.#power === "off" || boots !== this.boots || this.watchdog.isArmed) return;

      this.#incarnation += 1;
      this.agents.open?.(this.boot);
      this.#process = this.createProcess(this.#incarnation);
      this.#environment.observe({ seen: "started", node: this, incarnation: this.#incarnation });
      this.#process.start();
    });
  }

  #endProcess(why: string): void {
    const process = this.#process;
    if (process === undefined) return;

    process.end();
    this.#process = undefined;
    this.agents.processEnded();
    this.#environment.observe({ seen: "ended", node: this, incarnation: process.incarnation, clean: false, why });
  }
}
