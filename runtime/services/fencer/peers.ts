// Shares the coordinator's fence history and pending fences with the members, so that they keep their monitors off busy
// devices, know the cause of a fence, and after a takeover can finish a reboot or wait for a cut-off. A power-on is
// the second half of a reboot (power-ons.ts).

import type { NodeId } from "../../kernel/membership/view.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import type { Callers } from "./callers.ts";
import type { Established, FencerEffect } from "./contract.ts";
import { deviceOn, type FenceDevice, targetName } from "./devices.ts";
import { announcementOf, type Fence } from "./fence.ts";
import type { InheritedCutOff } from "./late-cut-offs.ts";
import type { PowerOn, PowerOns } from "./power-ons.ts";
import type { FenceRecord, FencesUnderWay } from "./types.ts";

const EMPTY_REPORT: FencesUnderWay = { causes: [], uses: [], powerOns: [] };
/**
 * An inherited power-on waits this long, so that the members of the new view can report an operator's confirmation,
 * which would cancel it.
 */
const CONFIRMATIONS_MS = 1_000;

/** A fingerprint of the list. It ignores times, so it changes only when something begins or ends. */
function keyOf(list: readonly { readonly target: string; readonly device: string }[]): string {
  return list.map(({ target, device }) => `${target} ${device},`).join("");
}

function reportKey({ causes, uses, powerOns }: FencesUnderWay): string {
  return JSON.stringify([causes, keyOf(uses), keyOf(powerOns)]);
}

export class FencerPeers {
  readonly #self: NodeId;
  readonly #callers: Callers;
  readonly #emit: (effect: FencerEffect) => void;
  readonly #devices: () => readonly FenceDevice[];
  #isCoordinator = false;
  #hasReported = false;
  /** The fingerprint of the last report to the members. */
  #reported = reportKey(EMPTY_REPORT);
  /** The fingerprint of the last report to the plugin host. */
  #inUse = "";
  /** The last report of another coordinator. */
  #received = { from: 0, report: EMPTY_REPORT, atMs: 0 };

  constructor(
    self: NodeId,
    callers: Callers,
    emit: (effect: FencerEffect) => void,
    devices: () => readonly FenceDevice[],
  ) {
    this.#self = self;
    this.#callers = callers;
    this.#emit = emit;
    this.#devices = devices;
  }

  get isCoordinator(): boolean {
    return this.#isCoordinator;
  }

  /** The fence of itself that this coordinator has reported as under way. */
  ownFenceOf({
    id,
    name,
  }: {
    readonly id: NodeId;
    readonly name: string;
  }): FencesUnderWay["causes"][number] | undefined {
    const { from, report } = this.#received;
    return from === id ? report.causes.find(({ target }) => target === name) : undefined;
  }

  /** The cut-offs that a former coordinator has reported as under way. Call it before `established`. */
  abandonedCutOffs({ coordinator }: Established): InheritedCutOff[] {
    const { from, report, atMs } = this.#received;
    return report.uses
      .filter(({ device }) => coordinator !== from && this.#device(device)?.cutsOff === true)
      .map(({ target, forMs }) => ({ target, endsMs: atMs + forMs }));
  }

  /**
   * Handles a new view: exchanges fence records, and returns the power-ons that this node inherits from the previous
   * coordinator. Without quorum it inherits none, because the other partition may have fenced the node again.
   */
  established({ coordinator, primary }: Established, records: readonly FenceRecord[], nowMs: number): PowerOn[] {
    const { from, report, atMs } = this.#received;
    this.#isCoordinator = coordinator === this.#self;
    if (this.#isCoordinator) {
      // A member may have missed a report while it was away, even the final one. Clearing the fingerprint sends the
      // report again.
      if (this.#hasReported) this.#reported = "";
      this.sendRecords(records);
    } else {
      this.#sendConfirmations(coordinator, records);
    }

    if (coordinator === from) return [];

    // A power-on is obsolete if its node has been fenced again since.
    const open = report.powerOns.filter(({ target, epochMs }) =>
      records.every((record) => record.target !== target || record.action === "on" || record.epochMs <= epochMs),
    );
    if (this.#isCoordinator && !primary) {
      for (const target of new Set(open.map((powerOn) => powerOn.target))) {
        const text = `its reboot is not finished without quorum. If it stays off: systole fence ${target} --action on`;
        this.#emit({ type: "fence-note", target, text, severity: "warning" });
      }
      return [];
    }

    const earliestMs = this.#others.length === 0 ? nowMs : nowMs + CONFIRMATIONS_MS;
    this.#received = { from: 0, report: EMPTY_REPORT, atMs: nowMs };
    return (this.#isCoordinator ? open : []).flatMap(({ waitMs, ...powerOn }) => {
      const device = this.#device(powerOn.device);
      const notBeforeMs = atMs + waitMs;
      if (device === undefined) return [];
      const isOverdue = notBeforeMs + powerOn.timeoutMs <= nowMs;
      return [{ ...powerOn, device, isOverdue, sinceMs: nowMs, notBeforeMs: Math.max(notBeforeMs, earliestMs) }];
    });
  }

  /** Sends the coordinator the fences that an operator has confirmed, perhaps in another partition. */
  #sendConfirmations(to: NodeId, all: readonly FenceRecord[]): void {
    const records = all.filter(({ cause }) => cause?.code === "confirmed");
    if (records.length > 0) this.#emit({ type: "send", to, message: { type: "fence-records", records } });
  }

  /** On the coordinator, passes newly learned records on to the members. */
  forward(records: readonly FenceRecord[]): void {
    if (this.#isCoordinator) this.sendRecords(records);
  }

  receive(from: NodeId, report: FencesUnderWay, nowMs: number): void {
    this.#received = { from, report, atMs: nowMs };
  }

  sendRecords(records: readonly FenceRecord[]): void {
    if (records.length === 0) return;
    for (const to of this.#others)
      this.#emit({ type: "send", to, message: { type: "fence-records", records: [...records] } });
  }

  /**
   * Tells the members what is under way, and the plugin host which devices are in use. Call it after each step. Only
   * changes are reported.
   */
  publish(fences: readonly Fence[], lateCutOffs: readonly Fence[], powerOns: PowerOns, nowMs: number): void {
    const uses = [...fences, ...lateCutOffs, ...powerOns.all].flatMap(({ target, switching }) => {
      if (switching === undefined || switching.order.device.type === WATCHDOG) return [];
      // The next coordinator would take an unfencing for a cut-off.
      if (switching.order.device.cutsOff && switching.order.want === "on") return [];
      return [{ target, device: switching.order.device.id, forMs: Math.max(0, switching.endsMs - nowMs) }];
    });
    const causes = fences.filter(({ want }) => want === "off").map(announcementOf);
    this.#report({ causes, uses, powerOns: powerOns.report(nowMs) });

    const { report, atMs } = this.#received;
    const elsewhere = report.uses.map((use) => ({ ...use, forMs: Math.max(0, atMs + use.forMs - nowMs) }));
    this.#reportToHost([...uses, ...elsewhere]);
  }

  #report(report: FencesUnderWay): void {
    const key = reportKey(report);
    if (!this.#isCoordinator || key === this.#reported) return;
    this.#reported = key;
    this.#hasReported = true;
    for (const to of this.#others) this.#emit({ type: "send", to, message: { type: "fences-under-way", ...report } });
  }

  #reportToHost(all: FencesUnderWay["uses"]): void {
    if (keyOf(all) === this.#inUse) return;
    this.#inUse = keyOf(all);
    const uses = all.flatMap(({ target, device: id, forMs }) => {
      const device = this.#device(id);
      if (device === undefined) return [];
      const { type, parameters } = device;
      return [{ device: { id, type, parameters }, target: targetName(device, target), forMs }];
    });
    this.#emit({ type: "devices-in-use", uses });
  }

  #device(id: string): FenceDevice | undefined {
    const device = this.#devices().find((one) => one.id === id);
    return device && deviceOn(device, this.#callers.nameOf(this.#self));
  }

  get #others(): readonly NodeId[] {
    return this.#callers.members.map(({ id }) => id).filter((id) => id !== this.#self);
  }
}
