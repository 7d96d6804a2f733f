// Checks whether this node could fence the others, by reading their power state through every eligible device. Never switches power.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { formatUnarmed, promiseByName, WATCHDOG } from "../../model/watchdog.ts";
import { runClock } from "../../os/clock.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import type { MachineIdentity } from "../../os/machine-identity.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import { NO_TIME, POWER_CHECK_TIMEOUT_MS, type PowerReading } from "../../protocol/peer/power-status.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { canFence, deviceOn, type FenceDevice, targetName } from "../../services/fencer/devices.ts";
import { levelsFor } from "../../services/fencer/fence.ts";
import { checkSlot } from "./sbd-disk.ts";

/** A quarter of the whole check, so that one dead BMC leaves time for the others. Fencing has its own timeouts. */
const READING_TIMEOUT_MS = 10_000;
const MAX_PROBLEM_CHARACTERS = 1_000;

export interface PowerCheckDeps {
  readonly self: string;
  /** Called for each check, because nodes are added and removed at run time. */
  readonly nodes: () => readonly string[];
  readonly cib: () => Element;
  readonly call: (call: DeviceCall) => Promise<DeviceOutcome>;
  /** Undefined for a node that is no member. */
  readonly incarnationOf?: (node: string) => number | undefined;
}

interface Target {
  readonly node: string;
  readonly device: FenceDevice;
  /** A reading holds as long as this stays the same. */
  readonly key: string;
}

interface TimedReading {
  readonly reading: PowerReading;
  readonly readMs: number;
}

export interface LatestReadings {
  readonly readings: readonly PowerReading[];
  readonly isComplete: boolean;
  /** Of the oldest. A watchdog does not count, because its promise is in the CIB. */
  readonly ageMs: number;
}

export class PowerCheck {
  readonly #options: PowerCheckDeps;
  #pending: Promise<readonly PowerReading[]> | undefined;
  /** Negative, so that the ids cannot collide with the fencer's. */
  #lastCall = 0;
  /** By the key of the target. */
  #latest = new Map<string, TimedReading>();
  /** A read of a disk that hangs keeps a thread of the pool, so there is only one at a time. */
  #isReadingDisk = false;

  constructor(options: PowerCheckDeps) {
    this.#options = options;
  }

  /** Concurrent callers share one check. */
  read(): Promise<readonly PowerReading[]> {
    this.#pending ??= this.#readAll().finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  /** The last readings, except those of a device that was changed since, or of a node that has left or restarted. */
  get latest(): LatestReadings {
    const targets = this.#targets();
    const known = targets.flatMap(({ key }) => this.#latest.get(key) ?? []);

    const nowMs = runClock.nowMs();
    const ageMs = known
      .filter(({ reading }) => reading.type !== WATCHDOG)
      .reduce((oldestMs, { readMs }) => Math.max(oldestMs, nowMs - readMs), 0);
    return { readings: known.map(({ reading }) => reading), isComplete: known.length === targets.length, ageMs };
  }

  /** Sequential, because a BMC allows few sessions. */
  async #readAll(): Promise<PowerReading[]> {
    const untilMs = runClock.nowMs() + POWER_CHECK_TIMEOUT_MS;
    const readings: PowerReading[] = [];
    const latest = new Map<string, TimedReading>();
    for (const { node, device, key } of this.#targets()) {
      const reading = await this.#readOne(device, node, untilMs - runClock.nowMs());
      readings.push(reading);
      const timed = { reading, readMs: runClock.nowMs() };
      latest.set(key, reading.problem === NO_TIME ? (this.#latest.get(key) ?? timed) : timed);
    }
    this.#latest = latest;
    return readings;
  }

  /** Each node starts with its successor, so that they do not all ask one BMC at once. */
  #targets(): Target[] {
    const { self, cib, incarnationOf } = this.#options;
    const nodes = this.#options.nodes();
    const own = nodes.indexOf(self);
    return [...nodes.slice(own + 1), ...nodes.slice(0, Math.max(0, own))].flatMap((node) => {
      const isUsable = (device: FenceDevice) =>
        canFence(deviceOn(device, self), node) && !device.bannedFrom.includes(self);
      const devices = levelsFor(cib(), node, isUsable, momentNow()).flatMap((level) =>
        level.map(({ device }) => device),
      );
      return [...new Set(devices)].map((configured) => {
        const device = deviceOn(configured, self);
        const promise = device.type === WATCHDOG ? promiseByName(cib(), node) : undefined;
        const setup = [device.id, device.type, device.parameters, targetName(device, node), promise];
        return { node, device, key: JSON.stringify([node, incarnationOf?.(node), setup]) };
      });
    });
  }

  async #readOne(device: FenceDevice, node: string, leftMs: number): Promise<PowerReading> {
    const { id, type } = device;
    const about = { node, device: id, type };
    if (leftMs <= 0) return { ...about, problem: NO_TIME, tookMs: 0 };
    const startedMs = runClock.nowMs();
    const timeoutMs = Math.min(leftMs, READING_TIMEOUT_MS);
    const outcome = await (type === WATCHDOG
      ? this.#readWatchdog(node, timeoutMs)
      : this.#callDevice(device, node, "power", timeoutMs));
    const tookMs = Math.round(runClock.nowMs() - startedMs);
    if (outcome.outcome === "power") {
      const machine = await this.#identify(device, node, leftMs - tookMs);
      return { ...about, power: outcome.power, tookMs, ...given({ machine }) };
    }
    if (outcome.outcome === "error" && outcome.isBusy) return { ...about, problem: NO_TIME, tookMs };
    const problem =
      "reason" in outcome ? oneLine(outcome.reason, MAX_PROBLEM_CHARACTERS) : "It reported no power state.";
    return { ...about, problem, tookMs };
  }

  /** A watchdog cannot be tested from outside; the node's promise is in the CIB. The way to its slot on a shared disk can. */
  async #readWatchdog(node: string, timeoutMs: number): Promise<DeviceOutcome> {
    const promise = promiseByName(this.#options.cib(), node);
    if (promise === undefined) return { outcome: "error", reason: formatUnarmed(node) };

    const reason = promise.disk === undefined ? undefined : await this.#slotProblem(promise.disk, node, timeoutMs);
    return reason === undefined ? { outcome: "power", power: "on" } : { outcome: "error", reason };
  }

  async #slotProblem(disk: string, node: string, timeoutMs: number): Promise<string | undefined> {
    const hangs = `The shared disk ${disk} does not respond.`;
    if (this.#isReadingDisk) return hangs;

    this.#isReadingDisk = true;
    const check = checkSlot(disk, node).finally(() => {
      this.#isReadingDisk = false;
    });
    return withDeadline(timeoutMs, (signal) => unlessAborted(check, signal)).catch(() => hangs);
  }

  /** Undefined if the device cannot identify the machine now. */
  async #identify(device: FenceDevice, node: string, leftMs: number): Promise<MachineIdentity | undefined> {
    if (leftMs <= 0 || device.type === WATCHDOG) return undefined;
    const response = await this.#callDevice(device, node, "identity", Math.min(leftMs, READING_TIMEOUT_MS));
    if (response.outcome !== "identity") return undefined;
    const { outcome: _outcome, ...machine } = response;
    return Object.keys(machine).length === 0 ? undefined : machine;
  }

  #callDevice(device: FenceDevice, node: string, verb: DeviceCall["verb"], timeoutMs: number): Promise<DeviceOutcome> {
    const { id, type, parameters } = device;
    this.#lastCall -= 1;
    const about = { id: this.#lastCall, device: { id, type, parameters }, target: targetName(device, node) };
    return this.#options.call({ ...about, verb, timeoutMs, isMonitor: true });
  }
}

export function createPowerCheck(
  deps: {
    readonly self: NodeId;
    readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
    readonly plugins: Pick<PluginHost, "call">;
  },
  cluster: { readonly cib: Element; readonly standing: QuorumState | undefined },
): PowerCheck {
  const { self, nodes, plugins } = deps;
  return new PowerCheck({
    self: nodes.find(({ id }) => id === self)?.name ?? "",
    nodes: () => nodes.map(({ name }) => name),
    cib: () => cluster.cib,
    call: (call) => plugins.call("fence-device", call),
    incarnationOf: (node) => {
      const wanted = nodes.find(({ name }) => name === node)?.id;
      return cluster.standing?.view.members.find(({ id }) => id === wanted)?.incarnation;
    },
  });
}
