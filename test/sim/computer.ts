// A simulated machine: power, clocks, disk, resources, and Systole's process, which a supervisor restarts when it
// exits. Resources survive the process; only the disk survives a power loss.

import type { NodeId } from "../../runtime/kernel/membership/view.ts";
import type { LogSnapshot } from "../../runtime/kernel/messages.ts";
import type { RestartReport } from "../../runtime/model/fencing/restarts.ts";
import { afterReboot } from "../../runtime/model/records/ticket-record.ts";
import { restoredSnapshot } from "../../runtime/model/restore.ts";
import type { Findings } from "../../runtime/services/alerts/problems/findings.ts";
import type { ProblemEntry } from "../../runtime/services/alerts/problems/list.ts";
import type { ResourceIdentity } from "../../runtime/services/calls.ts";
import { attributesToInherit } from "../../runtime/services/controller/maintenance/restarted.ts";
import type { FencingMemory } from "../../runtime/services/fencer/memory.ts";
import {
  logAfterCleanStop,
  logAfterStart,
  mayRejoinAfterCrash,
  type RunLog,
  restartReportOf,
} from "../../runtime/services/run-log.ts";
import type { TicketSnapshot } from "../../runtime/services/tickets/snapshot.ts";
import { Clock } from "../../runtime/sim/clock.ts";
import { type Disk, RecordDisk } from "../../runtime/sim/disk.ts";
import type { ResourceState } from "../../runtime/sim/observations.ts";
import type { Process } from "../../runtime/sim/process.ts";
import type { Random } from "../../runtime/sim/random.ts";
import { Watchdog } from "../../runtime/sim/watchdog.ts";
import { foundingCib } from "./configuration.ts";
import type { NodeFacts } from "./observations.ts";
import type { Agents } from "./resources/agents.ts";
import type { SimulatedHost } from "./resources/host.ts";
import type { Services } from "./resources/services.ts";
import { createWorkload } from "./resources/workload.ts";
import { Settings } from "./settings.ts";
import { Sinks } from "./sinks.ts";
import { StoreDisk } from "./store-disk.ts";
import type { World } from "./world.ts";

/** Mean time from power on to the start of Systole. */
const BOOT_MS = 3_000;
const RETRY_MS = 1_000;
/** Mean time from a crash until the unit sends the notice. */
const NOTICE_MS = 50;

interface Restoring {
  readonly backup: LogSnapshot;
  /** Made once, from the store that is replaced. */
  restored?: LogSnapshot;
}

export class Computer implements NodeFacts {
  readonly id: NodeId;
  readonly name: string;
  readonly random: Random;
  readonly clock: Clock;
  disk: Disk;
  readonly services: Services;
  readonly programs: Agents;
  readonly agents: SimulatedHost;
  readonly settings: Settings;
  readonly watchdog: Watchdog;
  /** Absent: no alerts are configured. */
  readonly sinks: Sinks | undefined;
  readonly #world: World;
  #power: "on" | "off" = "off";
  #process: Process | undefined;
  #incarnation = 0;
  #restoring: Restoring | undefined;
  /** Generation of the scheduled start, so that an outdated one does nothing. */
  #plan = 0;
  boots = 0;
  /** The start records that the present process has found. */
  recorded: readonly ResourceIdentity[] = [];
  /** What the present process reports of its restart. */
  restart: RestartReport | undefined;
  #runLog: RunLog | undefined;
  fencingMemory: FencingMemory | undefined;
  problems: readonly ProblemEntry[] = [];
  /** Set by a world that has a pager. */
  findProblems?: (respond: (findings: Findings) => void) => void;
  tickets: TicketSnapshot = { records: [], atMs: 0 };
  /** An operator has stopped Systole. It stays stopped until the operator starts it or the machine boots. */
  staysStopped = false;
  /** An operator has uninstalled Systole and removed the node from the files. */
  isRetired = false;
  /** Its store was wiped or restored, and it has not been in a primary view since. */
  isNew = false;
  /** It stays off, whatever its fence device does. */
  isUnplugged = false;

  constructor(world: World, id: NodeId, name: string) {
    this.#world = world;
    this.id = id;
    this.name = name;
    this.random = world.random.fork(name);
    const { queue, dials } = world;
    this.settings = new Settings(world, this);
    const drift = this.random.between(-dials.clockDrift, dials.clockDrift);
    this.clock = new Clock(1 + drift, this.random.between(-2000, 2000));
    this.disk = this.blankDisk();
    const { services, programs, agents } = createWorkload(world, this, this.random);
    this.services = services;
    this.programs = programs;
    this.agents = agents;
    this.watchdog = new Watchdog(queue, 1 + this.random.fork("watchdog").between(-0.01, 0.01), () =>
      this.reboot("by its watchdog"),
    );
    this.sinks = dials.alerts && new Sinks(queue, this.random.fork("sinks"), dials.alerts);
    world.network.attach(id, (from, link, datagram) => {
      const sender = world.nodes[from - 1];
      if (this.#process && sender && this.settings.admits(sender)) this.#process.receive(from, link, datagram);
    });
  }

  blankDisk(): Disk {
    const { queue, dials } = this.#world;
    const random = this.random.fork("disk");
    const report = (text: string) => this.#world.violation("log-out-of-order", `${this.name}: ${text}`);
    return dials.disk.realStore
      ? new StoreDisk(queue, random, dials.disk)
      : new RecordDisk(queue, random, dials.disk, report);
  }

  get boot(): string {
    return `${this.name}.${this.boots}`;
  }

  get power(): "on" | "off" {
    return this.#power;
  }

  get life(): Process | undefined {
    return this.#process;
  }

  state(resource: string): ResourceState {
    return this.services.state(resource);
  }

  active(): readonly string[] {
    return this.services.active();
  }

  switchPower(power: "on" | "off", why: string): void {
    if (power === this.#power || (power === "on" && this.isUnplugged)) return;
    this.#power = power;
    this.#world.observe({ seen: "power", node: this, power, why });
    if (power === "off") {
      this.watchdog.disarm();
      if (this.#process === undefined) this.disk.interrupt(true);
      else this.#end(this.#process, true, false, `power off ${why}`);
      this.agents.killed();
      this.#plan += 1;
    } else {
      this.boots += 1;
      this.#runLog = undefined;
      this.fencingMemory = undefined;
      this.tickets = { records: this.tickets.records.map(afterReboot), atMs: 0 };
      this.staysStopped = false;
      this.clock.boot(this.#world.queue.nowMs, this.random.between(0, 1000));
      this.startAfter(this.random.exponential(this.#world.dials.bootMs ?? BOOT_MS));
    }
  }

  /** Starts the process after a delay, unless that is superseded. */
  startAfter(delayMs: number): void {
    this.#plan += 1;
    const plan = this.#plan;
    this.#world.queue.after(delayMs, () => {
      if (plan === this.#plan) this.start();
    });
  }

  /** An operator starts what was stopped. */
  resume(): void {
    this.staysStopped = false;
    if (this.#power === "on" && this.#process === undefined) this.startAfter(0);
  }

  retire(): void {
    this.isRetired = true;
    this.settings.file = undefined;
    this.#plan += 1;
  }

  /** Resets it to a new machine. */
  wipe(): void {
    this.switchPower("off", "by an operator, to set it up");
    this.isRetired = false;
    this.isNew = true;
    this.settings.file = undefined;
    this.#restoring = undefined;
    if (this.#incarnation === 0) return;
    this.disk.lose();
    this.#world.observe({ seen: "store-lost", node: this });
  }

  reboot(why: string): void {
    this.switchPower("off", why);
    this.switchPower("on", "again");
  }

  saveFencingMemory(memory: FencingMemory): void {
    this.fencingMemory = memory;
  }

  saveProblems(entries: readonly ProblemEntry[]): void {
    this.problems = entries;
  }

  saveTickets(snapshot: TicketSnapshot): void {
    this.tickets = snapshot;
  }

  /**
   * `systole restore --overwrite`. It is carried out before the next start, and repeated if the disk or the power
   * fails.
   */
  restore(backup: LogSnapshot): void {
    this.#plan += 1;
    this.staysStopped = true;
    this.isNew = true;
    this.disk.interrupt(false);
    this.#restoring = { backup };
  }

  #goOnRestoring(restoring: Restoring): void {
    if (restoring.restored !== undefined) {
      this.#writeStore(restoring.restored);
      return;
    }
    const plan = this.#plan;
    this.disk.open(foundingCib([], undefined), (present) => {
      if (plan !== this.#plan) return;
      restoring.restored = restoredSnapshot(
        restoring.backup,
        present.position.index > 0 ? present : undefined,
        this.settings.file,
      );
      this.startAfter(0);
    });
  }

  #writeStore(snapshot: LogSnapshot): void {
    const plan = this.#plan;
    this.disk.interrupt(false);
    this.disk.lose();
    this.disk.open(snapshot.cib, () =>
      this.disk.persist([{ record: "whole", snapshot }], ({ ok }) => {
        if (plan !== this.#plan) return;
        if (ok) this.#restoring = undefined;
        this.startAfter(ok ? 0 : RETRY_MS);
      }),
    );
  }

  start(): void {
    if (this.staysStopped || this.settings.file === undefined) return;
    // Systole does not start on a machine that its watchdog is about to reset.
    const awaitsReset = this.watchdog.isArmed && this.#runLog?.mayRejoin !== true;
    if (this.#power === "off" || this.#process !== undefined || awaitsReset) return;
    if (this.#restoring !== undefined) {
      this.#goOnRestoring(this.#restoring);
      return;
    }
    const plan = this.#plan;
    this.disk.open(this.#world.foundingCib(), (initial) => {
      if (plan !== this.#plan || this.#process !== undefined) return;
      this.#world.observe({ seen: "store-opened", node: this, initial });
      this.#incarnation += 1;
      this.settings.read();
      this.recorded = this.agents.open(this.boot);
      this.#noteStart();
      const process = this.#world.createProcess(this, this.#incarnation, initial);
      this.#process = process;
      this.#world.observe({ seen: "started", node: this, incarnation: process.incarnation });
      process.start();
      this.settings.reportFiles();
    });
  }

  #noteStart(): void {
    const { nowMs, dials } = this.#world;
    this.restart = undefined;
    if (dials.lacksStartRecords) return;

    this.#runLog = logAfterStart(this.#runLog, this.#incarnation, nowMs);
    const report = restartReportOf(this.#runLog, !this.agents.endPrograms(), this.clock.epochMs(nowMs));
    this.restart = { ...report, inheritsWatchdog: this.watchdog.isArmed };
    if (this.restart.hasPrograms || this.restart.loopEpochSeconds !== undefined)
      this.#world.observe({
        seen: "fence-cause",
        node: this,
        why: "probes cannot replace the fence after this restart",
      });
  }

  /** Systole's process has exited. The supervisor restarts it after a delay. */
  processEnds(clean: boolean, why: string): void {
    const process = this.#process;
    if (process === undefined) return;
    this.#end(process, false, clean, why);
    if (this.#runLog !== undefined)
      this.#runLog = clean ? logAfterCleanStop(this.#runLog) : this.#logAtCrash(this.#runLog, process);
    this.startAfter(this.random.exponential(this.#world.dials.restartMs));
  }

  /** What the process has last written to its run log. */
  #logAtCrash(log: RunLog, { cib, standing, wasPrimary, incarnation, isAskedToStop }: Process): RunLog {
    if (this.settings.isLastRelease) return log;

    const attributes = (cib && attributesToInherit(cib, this.id, incarnation)) ?? log.attributes ?? [];
    const mayRejoin = mayRejoinAfterCrash({ ...log, mayRejoin: wasPrimary }, standing, isAskedToStop);
    return { ...log, attributes, mayRejoin };
  }

  /** Kills the process. Its unit then sends the crash notice, unless that `isLost`. The network may lose it too. */
  crash(why: string, isLost = false): void {
    const incarnation = this.#process?.incarnation;
    this.processEnds(false, why);

    const { queue, network, members, dials } = this.#world;
    if (incarnation === undefined || isLost || this.#runLog?.mayRejoin !== true || dials.rings !== undefined) return;
    const sentMs = this.random.fork(`notice-${incarnation}`).exponential(NOTICE_MS);
    for (const peer of members.filter((node) => node !== this && !node.settings.isLastRelease)) {
      const transitMs = network.transitMs(this.id, peer.id);
      const notice = { type: "crash-notice", node: this.id, incarnation } as const;
      if (transitMs !== undefined) queue.after(sentMs + transitMs, () => peer.life?.input(notice));
    }
  }

  #end(process: Process, powerLost: boolean, clean: boolean, why: string): void {
    process.end();
    this.#process = undefined;
    this.agents.processEnded();
    this.sinks?.forget();
    this.disk.interrupt(powerLost);
    this.#world.observe({ seen: "ended", node: this, incarnation: process.incarnation, clean, why });
  }
}
