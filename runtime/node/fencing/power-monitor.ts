// Periodically reads the power state of the other nodes, so that a broken fence device is found before it is needed.
// A failing device is a problem in this node's status, and an event when it fails and when it recovers.

import type { Timers } from "../../kernel/driver.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { epochMs } from "../../os/clock.ts";
import { isThisMachine, type MachineIdentity } from "../../os/machine-identity.ts";
import { momentNow } from "../../os/time-zone.ts";
import { realTimers } from "../../os/timers.ts";
import { type PowerReading, rateReading } from "../../protocol/peer/power-status.ts";
import { areStorageDevices, formatLostKey, mustReadOn } from "../../services/fencer/storage-fencing.ts";
import type { OwnEvent } from "../../services/messages.ts";
import type { NodeMachine } from "../../services/node.ts";
import type { NodeEvents } from "../events/node-events.ts";
import type { PeerRpc } from "../rpc/peer-rpc.ts";

/** The delay of the first check. Right after a start the devices are busy, and the other nodes are starting too. */
const FIRST_CHECK_MS = 60_000;
/** The shorter delay once the cluster is quiet. Until the first check, nobody knows whether this node can fence. */
const EARLY_CHECK_MS = 3_000;
const CHECK_INTERVAL_MS = 600_000;
/**
 * The interval while a device fails. This node may get no other sign of the repair, because another node may be
 * monitoring the device.
 */
const RETRY_INTERVAL_MS = 60_000;

export interface PowerMonitorDeps {
  readonly self: string;
  readonly timers: Pick<Timers, "after">;
  /** Whether this node may be needed to fence another one. */
  readonly isNeeded: () => boolean;
  /**
   * Whether the device must report this node as on, because it is a member that responds now. Membership alone is no
   * proof: a node that has lost its power stays in the view for the detection time.
   */
  readonly isOn: (node: string, device: string) => Promise<boolean>;
  readonly isStorage: (device: string) => boolean;
  /** Whether the machine that a device reports is this node's own. */
  readonly isOwn: (machine: MachineIdentity) => boolean;
  readonly read: () => Promise<readonly PowerReading[]>;
  readonly emit: (event: OwnEvent) => void;
}

interface Failure {
  readonly reading: PowerReading;
  readonly reason: string;
}

export class PowerMonitor {
  readonly #options: PowerMonitorDeps;
  /** By device and node. */
  #failing = new Map<string, Failure>();
  #cancel: () => void = () => undefined;
  #isStopped = false;
  /**
   * Whether the next check may be brought forward. False during a check and in the wait after an early check: a device
   * whose monitor succeeds may still fail every reading, and would otherwise be read after each monitor.
   */
  #mayReadEarly = true;
  #hasChecked = false;
  /** The timer is set to the full `CHECK_INTERVAL_MS`. */
  #isInFullInterval = false;

  constructor(options: PowerMonitorDeps) {
    this.#options = options;
  }

  start(): void {
    this.#scheduleCheck(FIRST_CHECK_MS);
  }

  /**
   * One sentence for each device and cause, covering all affected nodes. The readiness assessment tells whether these
   * nodes can still be fenced.
   */
  get problems(): readonly string[] {
    const { self } = this.#options;
    const groups = new Map<string, string[]>();
    for (const { reading, reason } of this.#failing.values()) {
      const key = `The fence device ${reading.device} does not work from ${self}: ${reason}`;
      groups.set(key, [...(groups.get(key) ?? []), reading.node]);
    }
    return [...groups].map(([failure, nodes]) => `${failure.replace(/\.$/, "")}. This concerns ${nodes.join(", ")}.`);
  }

  /** A monitor or a fence has called the device. After a success the warning may be stale, so check again early. */
  called(device: string, outcome: string): void {
    if (!this.#mayReadEarly || (outcome !== "done" && outcome !== "power")) return;
    if (![...this.#failing.values()].some(({ reading }) => reading.device === device)) return;
    this.#checkEarly(0);
  }

  /**
   * Brings the next check forward. Call while the cluster is quiet, if a device or a member is new since the last
   * check. The check comes within seconds only if there has been none yet, or a device fails. Otherwise it comes within
   * a minute, so that a node that keeps restarting does not make this one overload a BMC.
   */
  checkSoon(): void {
    const isUrgent = !this.#hasChecked || this.#failing.size > 0;
    if (isUrgent && this.#mayReadEarly && this.#options.isNeeded()) this.#checkEarly(EARLY_CHECK_MS);
    if (!this.#isInFullInterval) return;

    this.#cancel();
    this.#scheduleCheck(FIRST_CHECK_MS);
  }

  /** A running check finishes on its own. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #checkEarly(delayMs: number): void {
    this.#mayReadEarly = false;
    this.#cancel();
    this.#scheduleCheck(delayMs);
  }

  #scheduleCheck(delayMs: number): void {
    if (this.#isStopped) return;
    this.#isInFullInterval = delayMs === CHECK_INTERVAL_MS;
    this.#cancel = this.#options.timers.after(delayMs, () => {
      this.#isInFullInterval = false;
      this.#mayReadEarly = false;
      const isNeeded = this.#options.isNeeded();
      const checked = isNeeded ? this.#options.read() : Promise.resolve([]);
      void checked.then(async (readings) => {
        const reasons = await Promise.all(readings.map((reading) => this.#failureOf(reading)));
        if (this.#isStopped) return;
        this.#update(readings, reasons);
        this.#mayReadEarly = delayMs > EARLY_CHECK_MS || !this.#hasChecked;
        this.#hasChecked ||= isNeeded;
        this.#scheduleCheck(this.#failing.size > 0 ? RETRY_INTERVAL_MS : CHECK_INTERVAL_MS);
      });
    });
  }

  /** `reasons` tells for each reading why it counts as a failure. */
  #update(readings: readonly PowerReading[], reasons: readonly (string | undefined)[]): void {
    const keyOf = ({ device, node }: PowerReading): string => `${device} ${node}`;
    const failing = new Map<string, Failure>();
    for (const [index, reading] of readings.entries()) {
      const reason = reasons[index];
      if (reason !== undefined) failing.set(keyOf(reading), { reading, reason });
    }
    for (const [key, { reading, reason }] of failing) {
      const text = `${reading.device} does not work for ${reading.node} from ${this.#options.self}: ${reason}`;
      if (!this.#failing.has(key)) this.#emit("fence-device-fails", text, reading, "warning");
    }
    for (const reading of readings.filter(
      (candidate) => this.#failing.has(keyOf(candidate)) && !failing.has(keyOf(candidate)),
    )) {
      const text = `${reading.device} reads the power of ${reading.node} from ${this.#options.self} again.`;
      this.#emit("fence-device-works", text, reading, "info");
    }
    this.#failing = failing;
  }

  /** Undefined if the reading is fine, or was skipped for lack of time. */
  async #failureOf(reading: PowerReading): Promise<string | undefined> {
    const { problem, node, device, machine } = reading;
    const { isOwn, isOn, isStorage, self } = this.#options;
    // Each node knows its own machine, so it detects a mix-up without contacting its peers.
    if (machine !== undefined && isOwn(machine))
      return `it would power off ${self}, not ${node}. Correct its pcmk_host_map, or the address.`;

    const rating = rateReading(reading, reading.power === "off" && (await isOn(node, device)));
    if (rating === "wrongly-off" && isStorage(device)) return formatLostKey(device, node);
    if (rating === "wrongly-off")
      return "it reports a running node as off. If the node runs on another supply, power this one on. Otherwise check its pcmk_host_map.";
    return rating === "fails" ? (problem ?? "it does not know the power state.") : undefined;
  }

  #emit(code: EventCode, text: string, { device }: PowerReading, severity: OwnEvent["severity"]): void {
    this.#options.emit({ epochMs: epochMs(), kind: "fence", code, text, severity, resource: device });
  }
}

export function createPowerMonitor(
  rpc: Pick<PeerRpc, "self" | "call">,
  node: NodeMachine,
  events: NodeEvents,
  read: PowerMonitorDeps["read"],
): PowerMonitor {
  return new PowerMonitor({
    self: events.nameOf(rpc.self),
    timers: realTimers,
    isNeeded: () => node.standing?.primary === true && propertiesOf(node.cib, momentNow()).fencingEnabled,
    isOn: async (name, device) => {
      const member = node.standing?.view.members.find(({ id }) => events.nameOf(id) === name);
      if (member === undefined || !mustReadOn(node.cib, device, member.id)) return false;
      return (await rpc.call(member.id, "links", {})) !== undefined;
    },
    isStorage: (device) => areStorageDevices(node.cib, device),
    isOwn: isThisMachine,
    read,
    emit: (event) => events.add(event),
  });
}
