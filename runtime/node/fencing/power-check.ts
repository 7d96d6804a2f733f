// Checks whether this node could fence the others, by reading their power state through every eligible device. Never
// switches power.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { isConnected } from "../../model/cib/remote-nodes.ts";
import { oneLine } from "../../model/one-line.ts";
import { INCARNATION } from "../../model/status/nodes.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { formatUnarmed, promiseByName, WATCHDOG } from "../../model/watchdog.ts";
import { runClock } from "../../os/clock.ts";
import type { MachineIdentity } from "../../os/machine-identity.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import { NO_TIME, POWER_CHECK_TIMEOUT_MS, type PowerReading } from "../../protocol/peer/power-status.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { fenceTargets } from "../../services/fence-coverage.ts";
import { canFence, deviceOn, deviceTimeoutMs, type FenceDevice, targetName } from "../../services/fencer/devices.ts";
import { levelsFor } from "../../services/fencer/fence.ts";
import { remoteState } from "../../services/remote/node-state.ts";
import type { SbdSlots } from "./sbd-slots.ts";

/**
 * The least time that a reading gets: a quarter of a requested check, so that a dead BMC leaves time for the others.
 * Fencing has its own timeouts.
 */
const READING_TIMEOUT_MS = 10_000;
/** Generous, because nobody waits for a periodic check. The check still ends before the next is due. */
const PERIODIC_CHECK_TIMEOUT_MS = 300_000;
/** A fence may be given many minutes to switch, but no reading that works takes longer than this. */
const MAX_READING_TIMEOUT_MS = 60_000;
const MAX_PROBLEM_CHARACTERS = 1_000;

export interface PowerCheckDeps {
  readonly self: string;
  /** Called for each check, because nodes are added and removed at run time. */
  readonly nodes: () => readonly string[];
  readonly cib: () => Element;
  readonly call: (call: DeviceCall) => Promise<DeviceOutcome>;
  readonly slots: Pick<SbdSlots, "check">;
  /** Undefined for a node that is offline. */
  readonly incarnationOf?: (node: string) => number | undefined;
}

interface Target {
  readonly node: string;
  readonly device: FenceDevice;
  /** Covers the node's incarnation and the device's setup. A reading is valid as long as this key stays the same. */
  readonly key: string;
}

interface TimedReading {
  readonly reading: PowerReading;
  readonly readMs: number;
}

export interface LatestReadings {
  readonly readings: readonly PowerReading[];
  readonly isComplete: boolean;
  /** The age of the oldest reading. Watchdogs do not count: their state comes from the CIB, so it does not age. */
  readonly ageMs: number;
}

export class PowerCheck {
  readonly #options: PowerCheckDeps;
  #pending: Promise<readonly PowerReading[]> | undefined;
  /** The id of the last device call. The ids are negative, so that they cannot collide with the fencer's. */
  #lastCall = 0;
  /** By the key of the target. */
  readonly #latest = new Map<string, TimedReading>();

  constructor(options: PowerCheckDeps) {
    this.#options = options;
  }

  /**
   * Reads all targets for a caller who waits. A device gets more than `READING_TIMEOUT_MS` only if its last reading was
   * slow. Concurrent callers share one check.
   */
  read(): Promise<readonly PowerReading[]> {
    const allowedMs = ({ key }: Target): number => {
      const last = this.#latest.get(key)?.reading;
      return last?.power === undefined ? 0 : 2 * last.tookMs;
    };
    this.#pending ??= this.#readAll(POWER_CHECK_TIMEOUT_MS, allowedMs).finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  /**
   * Reads all targets for the periodic check. A reading gets half the timeout of a fence, which must also switch the
   * power.
   */
  readPatiently(): Promise<readonly PowerReading[]> {
    const fenceMs = parseIntervalMs(propertiesOf(this.#options.cib(), momentNow()).fencingTimeout);
    const allowedMs = ({ device }: Target) => Math.ceil(deviceTimeoutMs(device, "reboot", fenceMs) / 2);
    return this.#readAll(PERIODIC_CHECK_TIMEOUT_MS, allowedMs);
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

  /**
   * Reads the targets one after the other, because a BMC allows few sessions. `timeoutMs` bounds the whole check. The
   * readings for which no time is left get the problem NO_TIME, which does not count as a failure of the device.
   */
  async #readAll(timeoutMs: number, allowedMs: (target: Target) => number): Promise<PowerReading[]> {
    const untilMs = runClock.nowMs() + timeoutMs;
    const targets = this.#targets();
    const keys = new Set(targets.map(({ key }) => key));
    for (const key of this.#latest.keys()) if (!keys.has(key)) this.#latest.delete(key);

    const readings: PowerReading[] = [];
    for (const target of targets) {
      const limitMs = Math.min(Math.max(allowedMs(target), READING_TIMEOUT_MS), MAX_READING_TIMEOUT_MS);
      const reading = await this.#readOne(target, limitMs, untilMs - runClock.nowMs());
      const last = this.#latest.get(target.key)?.reading;
      const isSkipped = reading.problem === NO_TIME && last !== undefined;
      if (!isSkipped) this.#latest.set(target.key, { reading, readMs: runClock.nowMs() });
      // If there was no time for this reading, report the last failure again: only a new reading clears it.
      readings.push(isSkipped && last.problem !== undefined ? last : reading);
    }
    return readings;
  }

  /**
   * The pairs of node and device to read. The list begins with the node after this node, so that the members do not all
   * ask the same BMC at once.
   */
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

  async #readOne({ device, node }: Target, limitMs: number, leftMs: number): Promise<PowerReading> {
    const { id, type } = device;
    const about = { node, device: id, type };
    if (leftMs <= 0) return { ...about, problem: NO_TIME, tookMs: 0 };
    const startedMs = runClock.nowMs();
    const timeoutMs = Math.min(leftMs, limitMs);
    const outcome = await (type === WATCHDOG
      ? this.#readWatchdog(node, timeoutMs)
      : this.#callDevice(device, node, "power", timeoutMs));
    const tookMs = Math.round(runClock.nowMs() - startedMs);
    if (outcome.outcome === "power") {
      const machine = await this.#identify(device, node, Math.min(leftMs - tookMs, limitMs));
      return { ...about, power: outcome.power, tookMs, ...given({ machine }) };
    }
    const isCutShort = outcome.outcome === "timeout" && timeoutMs < limitMs;
    if (isCutShort || (outcome.outcome === "error" && outcome.isBusy)) return { ...about, problem: NO_TIME, tookMs };
    const problem =
      "reason" in outcome ? oneLine(outcome.reason, MAX_PROBLEM_CHARACTERS) : "It reported no power state.";
    return { ...about, problem, tookMs };
  }

  /**
   * A watchdog cannot be tested from outside. So this checks that the node has published its promise to reset itself in
   * the CIB, and, with a shared disk, that its slot there can be read.
   */
  async #readWatchdog(node: string, timeoutMs: number): Promise<DeviceOutcome> {
    const promise = promiseByName(this.#options.cib(), node);
    if (promise === undefined) return { outcome: "error", reason: formatUnarmed(node) };

    const { disk } = promise;
    const reason = disk === undefined ? undefined : await this.#options.slots.check({ disk, node, timeoutMs });
    return reason === undefined ? { outcome: "power", power: "on" } : { outcome: "error", reason };
  }

  /** Undefined if the device cannot identify the machine now. */
  async #identify(device: FenceDevice, node: string, timeoutMs: number): Promise<MachineIdentity | undefined> {
    if (timeoutMs <= 0 || device.type === WATCHDOG) return undefined;
    const response = await this.#callDevice(device, node, "identity", timeoutMs);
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
  slots: SbdSlots,
): PowerCheck {
  const { self, nodes, plugins } = deps;
  return new PowerCheck({
    self: nodes.find(({ id }) => id === self)?.name ?? "",
    nodes: () =>
      fenceTargets(
        cluster.cib,
        momentNow(),
        nodes.map(({ name }) => name),
      ),
    cib: () => cluster.cib,
    call: (call) => plugins.call("fence-device", call),
    slots,
    incarnationOf: (node) => {
      const wanted = nodes.find(({ name }) => name === node)?.id;
      if (wanted === undefined) return remoteIncarnation(cluster.cib, node);
      return cluster.standing?.view.members.find(({ id }) => id === wanted)?.incarnation;
    },
  });
}

function remoteIncarnation(cib: Element, name: string): number | undefined {
  return isConnected(cib, name) ? Number(remoteState(cib, name)?.attributes[INCARNATION] ?? 0) : undefined;
}
