// The fencer: cuts a node's power through the configured devices, and believes only what it has read.
//
// One fence per victim at a time; who asks again while it runs joins it. A fence tries the levels of the topology in order (all devices
// of a level must succeed) or, without a topology, one device after the other. Each device is switched off and read until it says so
// (switching.ts). Devices that declare a settle time are read once more when that is over. Only then the node counts as off. A reboot is
// the same with "on" afterwards, for which nobody waits (power-ons.ts).
//
// A device may lie, or switch another machine than the configuration says. So "off" does not count while the victim is still heard; then the next
// way is tried, and the device is not believed any more (trust.ts). If the victim is heard later all the same, everybody is told, it too.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeLife } from "../../kernel/messages.ts";
import { isBugInjected } from "../../kernel/planted-fault.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { Callers } from "./callers.ts";
import { Causes } from "./causes.ts";
import type { FencerConfig, FencerEffect, FencerInput } from "./contract.ts";
import { onlyCutsOff } from "./cutting.ts";
import {
  deviceActionLimit,
  deviceAttempts,
  deviceDelayMs,
  deviceTimeoutMs,
  type FenceDevice,
  readDevices,
} from "./devices.ts";
import { toldToEnd } from "./ending.ts";
import { announcementOf, type Fence, longest, newFence, progressWords, recordOf, taskOf, wayOf } from "./fence.ts";
import { duelWaitMs } from "./head-start.ts";
import { isKeptOff, leftOffWords, noteLeftOff, powerOnsAfter } from "./left-off.ts";
import { Offs, onlyWatchdogs } from "./offs.ts";
import { Peers } from "./peers.ts";
import { asPowerOn, PowerOns, powerOnWords } from "./power-ons.ts";
import { FenceRecords } from "./records.ts";
import { READ_AGAIN_FIRST_MS, Switching, type SwitchResult } from "./switching.ts";
import type { FenceOrder, FenceRecord } from "./terms.ts";
import { Trust } from "./trust.ts";
import { joins, queueOf, type Ways, waysNow } from "./ways.ts";

export type { FencerConfig, FencerEffect, FencerInput } from "./contract.ts";
export type { FenceAction, FenceRecord } from "./terms.ts";

/** Fences that may be under way at once. */
export const MAX_FENCES = 256;

/** A fence or a power-on: what uses devices. */
type DeviceUser = { switching?: Switching | undefined; phase?: Fence["phase"] };

/** Fences nodes on request of the coordinator on this node. */
export class Fencer implements Machine<FencerInput, FencerEffect> {
  /** Which devices are believed. */
  readonly trust = new Trust();
  readonly #config: FencerConfig;
  readonly #fences = new Map<string, Fence>();
  readonly #records = new FenceRecords();
  readonly #offs = new Offs(this.trust);
  readonly #callers: Callers;
  readonly #causes: Causes;
  readonly #powerOns: PowerOns;
  readonly #peers: Peers;
  #cib: Element | undefined;
  /** For date rules. The CIB comes again whenever one changes its result. */
  #moment: Moment | undefined;
  #isPrimary = true;
  #nowMs = 0;
  #epochOffsetMs = 0;
  #effects: FencerEffect[] = [];

  constructor(config: FencerConfig) {
    const emit = (effect: FencerEffect) => this.#effects.push(effect);
    this.#config = config;
    this.#callers = new Callers(config, emit);
    this.#causes = new Causes(this.#callers);
    this.#powerOns = new PowerOns(this.#callers, (target, text) => this.#note(target, text, "warning"));
    this.#peers = new Peers(config.self, this.#callers, emit, () =>
      this.#cib === undefined ? [] : readDevices(this.#cib, this.#moment),
    );
  }

  /** What was fenced by the coordinators of this node's time, oldest first; what is under way here stands last, as pending. */
  get history(): readonly FenceRecord[] {
    const pending = [...this.#fences.values()].map((fence) => recordOf(fence, "pending", undefined));
    return [...this.#records.all, ...pending];
  }

  /** What is being done, in words, with the time since when. */
  underWay(nowMs: number): readonly { readonly what: string; readonly sinceMs: number }[] {
    return [
      ...[...this.#fences.values()].map((fence) => ({ what: progressWords(fence, nowMs), sinceMs: fence.startedMs })),
      ...this.#powerOns.all.map((powerOn) => ({ what: powerOnWords(powerOn, nowMs), sinceMs: powerOn.sinceMs })),
    ];
  }

  deadlineMs(): number | undefined {
    let first = this.#powerOns.deadlineMs(this.#nowMs);
    for (const fence of this.#fences.values()) first = earliest(first, fence.wakeMs, fence.switching?.deadlineMs());
    return first;
  }

  step(input: FencerInput, nowMs: number): FencerEffect[] {
    this.#effects = [];
    this.#nowMs = nowMs;
    this.#take(input);
    for (const { switching } of this.#users) if (switching?.result === undefined) switching?.wake(nowMs);
    this.#advance();
    this.#peers.publish([...this.#fences.values()], this.#powerOns, nowMs);
    return this.#effects;
  }

  #take(input: FencerInput): void {
    const nowMs = this.#nowMs;
    switch (input.type) {
      case "tick":
        break;
      case "wall-clock":
        this.#epochOffsetMs = input.epochMs - nowMs;
        break;
      case "cib":
        this.#cib = input.cib;
        this.#moment = input.moment;
        break;
      case "members":
        this.#causes.expire(nowMs);
        this.#callers.setMembers(input.members, input.gone ?? []);
        this.#membersChanged();
        break;
      case "established":
        this.#isPrimary = input.primary;
        for (const powerOn of this.#peers.established(input, this.#records.all, nowMs)) this.#powerOns.add(powerOn);
        break;
      case "fence-records":
        this.#learn(input.records);
        break;
      case "fences-under-way":
        this.#peers.hear(input.from, input, nowMs);
        for (const fence of input.causes) this.#causes.announce(fence, nowMs);
        break;
      case "node-failing":
        this.#causes.announce(
          { target: this.#callers.nameOf(input.node), life: input.incarnation, cause: input.cause },
          nowMs,
        );
        break;
      case "watched":
        this.#watched(input.node, input.incarnation, input.heard);
        break;
      case "needless":
        this.#drop(
          input.target,
          "its machine has booted anew, so nothing of before runs there: no need to switch it off",
        );
        break;
      case "fence-confirmed":
        // Whoever has seen it off may have their hands in the machine, or may start it themselves.
        this.#drop(input.record.target, "an operator has confirmed that it is off");
        this.#powerOns.cancel(input.record.target, "an operator has confirmed that it is off");
        this.#remember(input.record);
        break;
      case "trust":
        this.trust.restore(input.device);
        break;
      case "fence":
        this.#begin(input);
        break;
      case "plugin-outcome":
        for (const { switching } of this.#users) switching?.outcome(input.by, input.id, input.outcome, nowMs);
        break;
    }
  }

  #learn(records: readonly FenceRecord[]): void {
    const news = this.#records.learn(records);
    this.#peers.passOn(news);
    for (const record of news) {
      const { target, action, epochMs } = record;
      this.#causes.learn(record);
      if (action !== "on") this.#powerOns.cancel(target, "another coordinator has fenced it since", epochMs);
    }
  }

  get #users(): readonly DeviceUser[] {
    return [...this.#fences.values(), ...this.#powerOns.all];
  }

  /** Takes every fence as far as it can go now. A device that one frees may let another begin, hence the rounds. */
  #advance(): void {
    do {
      this.#powerOns.collect();
      for (const fence of [...this.#fences.values()]) {
        const { switching, wakeMs } = fence;
        if (!this.#isPrimary && fence.want === "on" && onlyCutsOff(wayOf(fence))) this.#refuseUnfencing(fence);
        else if (switching?.result !== undefined) this.#deviceEnded(fence, switching, switching.result);
        else if (wakeMs !== undefined && wakeMs <= this.#nowMs) this.#waitEnded(fence);
      }
      for (const fence of queueOf(this.#fences.values())) this.#startLate(fence);
      this.#powerOns.start((device) => this.#rivals(device, "on").length === 0, this.#nowMs);
    } while (this.#users.some(({ switching }) => switching?.result !== undefined));
  }

  /** Another partition may just have cut the node off, and counts on that. */
  #refuseUnfencing(fence: Fence): void {
    const why = "this part of the cluster may not act, so it lets no node in to its storage";
    fence.switching?.abort(why);
    this.#fail(fence, why);
  }

  #begin(asked: FenceOrder): void {
    const requested = this.#causes.requestedFor(asked);
    const order = { ...asked, action: requested ?? asked.action };
    const { target, action } = order;
    const nowMs = this.#nowMs;
    const running = this.#fences.get(target);
    if (running !== undefined && joins(running, order)) {
      if (running.want === "off") this.#causes.announce(announcementOf(running), nowMs);
      return;
    }
    this.#makeWay(target, running);
    const { ways, refusal } = this.#waysFor(order);
    const fence = newFence(order, {
      ways,
      cause: this.#causes.of(order),
      causeLife: order.life ?? this.#callers.lastLifeOf(target),
      requested,
      isForAbsence: order.byHand !== true && this.#callers.memberNamed(target) === undefined,
      startedMs: nowMs,
      epochMs: Math.round(nowMs + this.#epochOffsetMs),
    });
    if (action !== "on") this.#causes.announce(announcementOf(fence), nowMs);
    this.#effects.push({ type: "fence-begins", target, action, why: fence.cause.text });
    if (ways.length === 0 || this.#fences.size >= MAX_FENCES) {
      this.#fail(fence, ways.length === 0 ? refusal : `${MAX_FENCES} fences are under way already`);
      return;
    }
    this.#fences.set(target, fence);
    const delayMs = order.delayMs + this.#delayMs(fence, order.isDecided === true);
    if (delayMs > 0) {
      fence.phase = "delay";
      fence.wakeMs = nowMs + delayMs;
    }
  }

  /** Ends what is being done to the node, for its next fence. */
  #makeWay(target: string, running: Fence | undefined): void {
    const why = "the next fence of this node was asked for";
    const byHand = running && asPowerOn(running);
    if (byHand !== undefined) this.#fences.delete(target);
    this.#drop(target, why);
    this.#powerOns.overtake(target, why, byHand);
  }

  #waysFor(order: Pick<Fence, "target" | "action">): Ways {
    const want = order.action === "on" ? "on" : "off";
    const callerOf = (device: FenceDevice) => {
      const caller = this.#callers.callerFor(device, order.target, want);
      return caller === undefined ? undefined : this.#callers.nameOf(caller);
    };
    return waysNow(this.#cib, order, this.trust, callerOf, this.#moment);
  }

  /** It may have waited: meanwhile somebody may have corrected the configuration. */
  #startLate(fence: Fence): void {
    if (!fence.hasBegun && fence.way === 0 && fence.timings.length === 0) {
      const { ways, refusal } = this.#waysFor(fence);
      fence.ways = ways;
      if (ways.length === 0) this.#fail(fence, refusal);
    }
    this.#startDevice(fence);
  }

  /** What the first device is configured with, or a head start for the other node. */
  #delayMs(fence: Fence, isDecided: boolean): number {
    const { self, random, duelWaits } = this.#config;
    const device = taskOf(fence)?.device;
    const cib = this.#cib;
    if (device === undefined || cib === undefined) return 0;
    const isDuel = !isDecided && fence.isForAbsence && fence.action !== "on";
    const waitMs = isDuel ? duelWaitMs(duelWaits?.(cib), self, this.#callers.idOf(fence.target), cib, this.#moment) : 0;
    if (waitMs === 0) return deviceDelayMs(device, fence.target, random);
    const why = "so that two nodes that do not see each other do not switch off both";
    this.#note(fence.target, `it begins in ${waitMs / 1000} s, ${why}`, "info");
    return waitMs;
  }

  #membersChanged(): void {
    const lives = new Map(this.#callers.members.map(({ id, incarnation }) => [id, incarnation]));
    this.#effects.push(...this.#offs.returned(lives));
    for (const { target, isForAbsence, hasBegun } of [...this.#fences.values()]) {
      if (!isForAbsence || hasBegun || this.#callers.memberNamed(target) === undefined) continue;
      this.#drop(target, "it is here again, so it is not switched off");
      this.#effects.push({ type: "fence-dropped", target });
    }
  }

  /** Those that keep a device from being used for one more node (pcmk_action_limit). */
  #rivals(device: FenceDevice, want: "off" | "on"): readonly DeviceUser[] {
    // Each node lets itself in to its storage, with an agent of its own.
    const isShared = (wanted: "off" | "on"): boolean => !device.cutsOff || wanted === "off";
    const users = this.#users.filter(({ switching }) => {
      const order = switching?.result === undefined ? switching?.order : undefined;
      return order?.device.id === device.id && isShared(order.want);
    });
    return isShared(want) && users.length >= deviceActionLimit(device) ? users : [];
  }

  /** Begins with the device that is next, if it has room. */
  #startDevice(fence: Fence): void {
    const { target, want, action } = fence;
    const device = taskOf(fence)?.device;
    if (device === undefined || this.#powerOns.isEnding(target)) return;
    const rivals = this.#rivals(device, want);
    // To switch a node on can wait, to switch one off cannot.
    const yielding =
      want === "off"
        ? rivals.find(({ switching }) => switching?.order.want === "on" && !switching.isEnding)
        : undefined;
    if (yielding !== undefined) {
      yielding.switching?.abort("another node has to be switched off first");
      yielding.switching = undefined;
      if (yielding.phase !== undefined) yielding.phase = "queue";
    } else if (rivals.length > 0) return;
    fence.hasBegun ||= device.type !== WATCHDOG;
    fence.phase = "device";
    const isLast = fence.way >= fence.ways.length - 1;
    const order = {
      device,
      target,
      want,
      timeoutMs: deviceTimeoutMs(device, action, fence.timeoutMs),
      attempts: fence.offSinceMs === undefined ? deviceAttempts(device, action, isLast) : 0,
      backoffMs: READ_AGAIN_FIRST_MS,
      skipsReading: isBugInjected(this.#config, "fence-done-on-request"),
    };
    fence.switching = new Switching(order, this.#callers, this.#nowMs);
    fence.by = fence.switching.by ?? fence.by;
  }

  #deviceEnded(fence: Fence, { life, lifeAtReading, by }: Switching, result: SwitchResult): void {
    fence.switching = undefined;
    fence.by = by ?? fence.by;
    if (!result.ok) {
      fence.failures.push(result.reason);
      noteLeftOff(fence, this.#nowMs);
      this.#nextWay(fence, result.reason);
      return;
    }
    if (fence.offSinceMs !== undefined) {
      this.#readAgain(fence, fence.task + 1);
      return;
    }
    fence.life = life;
    fence.lifeAtReading = lifeAtReading;
    fence.timings.push(result.timing);
    fence.task += 1;
    if (taskOf(fence) !== undefined) fence.phase = "queue";
    else if (fence.want === "on") this.#confirm(fence);
    else this.#settle(fence);
  }

  /** All devices of the way read "off". */
  #settle(fence: Fence): void {
    const settleMs = longest(fence, "settleMs");
    fence.offSinceMs = this.#nowMs;
    if (settleMs === 0) {
      this.#awaitSilence(fence);
      return;
    }
    fence.phase = "settle";
    fence.wakeMs = this.#nowMs + settleMs;
  }

  #waitEnded(fence: Fence): void {
    fence.wakeMs = undefined;
    if (fence.phase === "settle") this.#readAgain(fence, 0);
    else fence.phase = "queue";
  }

  /** The power must have stayed off: an earlier "on" may have arrived late, or from a node that this one cannot reach. */
  #readAgain(fence: Fence, from: number): void {
    const next = fence.timings.findIndex(({ settleMs }, at) => at >= from && settleMs > 0);
    if (next < 0) {
      this.#awaitSilence(fence);
      return;
    }
    fence.task = next;
    fence.phase = "queue";
  }

  #awaitSilence(fence: Fence): void {
    const node = this.#callers.idOf(fence.target);
    if (node === this.#config.self) {
      // Who is off does not read this.
      this.#contradicted(fence, { id: node, incarnation: fence.life });
    } else if (node !== undefined && fence.life > 0) {
      fence.phase = "silence";
      this.#effects.push({ type: "watch", node, incarnation: Math.max(fence.life, fence.lifeAtReading) });
    } else {
      this.#confirm(fence);
    }
  }

  /** Whoever was read as off is silent, or else it lives. */
  #watched(node: NodeId, incarnation: Incarnation, heard: boolean): void {
    const target = this.#callers.nameOf(node);
    const fence = this.#fences.get(target);
    if (fence?.phase === "silence" && incarnation >= fence.life) {
      if (heard && incarnation === fence.life && !onlyWatchdogs(wayOf(fence))) {
        this.#contradicted(fence, { id: node, incarnation });
        return;
      }
      // A life that joined after the switch has died with it, or was started after that and is well.
      if (!heard) fence.life = incarnation;
      this.#confirm(fence);
      return;
    }
    if (heard && !isBugInjected(this.#config, "survivor-unnoticed"))
      this.#effects.push(...this.#offs.heard(target, { id: node, incarnation }, this.#nowMs));
  }

  /** It was read as off and lives. */
  #contradicted(fence: Fence, life: NodeLife): void {
    const ending = toldToEnd(fence, life, life.id === this.#config.self, this.#nowMs);
    this.#effects.push(...(ending ?? []));
    if (ending !== undefined) return;
    const text = this.trust.contradicted(wayOf(fence), fence.target);
    this.#note(fence.target, text, "error");
    this.#nextWay(fence, text);
  }

  #confirm(fence: Fence): void {
    const { target } = fence;
    this.#fences.delete(target);
    if (fence.want === "off") this.#offs.note(this.#callers.idOf(target), fence);
    const powerOns = powerOnsAfter(fence, this.#nowMs);
    if (isKeptOff(fence)) fence.action = "off";
    const before = fence.failures.length === 0 ? "" : `. Before that failed ${fence.failures.join("; ")}`;
    const text = `${fence.cause.text}${before}${leftOffWords(fence, [...wayOf(fence), ...powerOns])}`;
    const record = { ...recordOf(fence, "done", this.#nowMs - fence.startedMs), text };
    this.#effects.push({ type: "fence-outcome", record, ok: true, life: fence.want === "off" ? fence.life : 0 });
    this.#remember(record);
    for (const powerOn of powerOns) this.#powerOns.add(powerOn);
  }

  #nextWay(fence: Fence, failure: string): void {
    const next = fence.ways.findIndex((way, at) => at > fence.way && this.trust.objection(way) === undefined);
    if (next < 0) {
      this.#fail(fence, failure);
      return;
    }
    fence.way = next;
    fence.task = 0;
    fence.timings = [];
    fence.offSinceMs = undefined;
    fence.phase = "queue";
    this.#note(fence.target, `${failure}; trying ${taskOf(fence)?.device.id ?? ""} next`, "warning");
  }

  #fail(fence: Fence, failure: string): void {
    const text = `${failure}${leftOffWords(fence, [])}`;
    this.#fences.delete(fence.target);
    if (fence.isAwaited) this.#causes.withdraw(fence.target);
    const record = { ...recordOf(fence, "failed", this.#nowMs - fence.startedMs), text };
    this.#effects.push({ type: "fence-outcome", record, ok: false, life: 0 });
    this.#remember(record);
  }

  #remember(record: FenceRecord): void {
    this.#records.remember(record);
    this.#peers.sendRecords([record]);
  }

  /** Ends the fence of a node, if there is one, without an outcome. */
  #drop(target: string, why: string): void {
    const fence = this.#fences.get(target);
    if (fence === undefined) return;
    fence.switching?.abort(why);
    if (fence.requested !== undefined) this.#causes.withdraw(target);
    this.#fences.delete(target);
    this.#note(target, why, "warning");
  }

  #note(target: string, text: string, severity: "info" | "warning" | "error"): void {
    this.#effects.push({ type: "fence-note", target, text, severity });
  }
}
