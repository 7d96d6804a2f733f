// The fencer (STONITH): powers a node off through the configured devices, and trusts only what it reads back.
//
// There is one fence per target; further requests join it. It tries the fencing levels in order. Each device is
// switched off and polled until it reads "off" (switching.ts), and read again after any settle time. A reboot adds a
// power-on that nobody waits for (power-ons.ts). If all levels fail, other nodes try them (rounds.ts).
//
// A device may lie or control the wrong machine, so "off" does not count while the target still sends heartbeats. Then
// the next level is tried and the device is distrusted (trust.ts). If the target turns up alive later, all members and
// the target itself are notified.
//
// README.md has the terms and a worked example.

import { assert } from "../../kernel/assert.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeIncarnation } from "../../kernel/messages.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { Callers } from "./callers.ts";
import { FenceCauses } from "./causes.ts";
import type { FencerConfig, FencerEffect, FencerInput } from "./contract.ts";
import { beginDelay } from "./delay.ts";
import { blockingUsers, type DeviceUser, queueOf } from "./device-queue.ts";
import { deviceAttempts, deviceTimeoutMs, type FenceDevice, readDevices } from "./devices.ts";
import {
  announcementOf,
  currentEntry,
  type Fence,
  formatProgress,
  levelOf,
  longest,
  newFence,
  recordOf,
} from "./fence.ts";
import { FencedNodes, onlyWatchdogs } from "./fenced-nodes.ts";
import { LateCutOffs } from "./late-cut-offs.ts";
import { formatLeftOff, isKeptOff, noteLeftOff, powerOnsAfter } from "./left-off.ts";
import { tryMergeRequest, type UsableLevels, usableLevels } from "./levels.ts";
import { PeerReboot } from "./peer-reboot.ts";
import { FencerPeers } from "./peers.ts";
import { asPowerOn, formatPowerOn, PowerOns } from "./power-ons.ts";
import { FenceRecords } from "./records.ts";
import { allowsRound, formatFailures, levelsToRepeat } from "./rounds.ts";
import { isStorageLevel } from "./storage-fencing.ts";
import { POLL_FIRST_MS, Switching, type SwitchResult } from "./switching.ts";
import { requestTermination } from "./termination.ts";
import { DeviceTrust } from "./trust.ts";
import { deviceIds, type FenceOrder, type FenceRecord, type LevelEntry } from "./types.ts";

export type { FencerConfig, FencerEffect, FencerInput } from "./contract.ts";
export type { FenceAction, FenceRecord } from "./types.ts";

export const MAX_FENCES = 256;

export class Fencer implements Machine<FencerInput, FencerEffect> {
  readonly trust = new DeviceTrust();
  readonly #config: FencerConfig;
  readonly #fences = new Map<string, Fence>();
  readonly #records = new FenceRecords();
  readonly #fenced = new FencedNodes(this.trust);
  readonly #lateCutOffs = new LateCutOffs();
  readonly #callers: Callers;
  readonly #causes: FenceCauses;
  readonly #powerOns: PowerOns;
  readonly #peers: FencerPeers;
  readonly #peerReboot: PeerReboot;
  #cib: Element | undefined;
  /** The time at which date rules are evaluated. The CIB input is repeated whenever a rule changes its result. */
  #moment: Moment | undefined;
  #isPrimary = true;
  #nowMs = 0;
  #epochOffsetMs = 0;
  #effects: FencerEffect[] = [];

  constructor(config: FencerConfig) {
    const emit = (effect: FencerEffect) => this.#effects.push(effect);
    this.#config = config;
    this.#callers = new Callers(config, emit, () => this.#cib);
    this.#causes = new FenceCauses(this.#callers);
    this.#powerOns = new PowerOns({
      callers: this.#callers,
      note: (target, text) => this.#note(target, text, "warning"),
      levelsFor: (target) => this.#levelsFor({ target, action: "on" }),
    });
    const devices = () => (this.#cib === undefined ? [] : readDevices(this.#cib, this.#moment));
    this.#peers = new FencerPeers(config.self, this.#callers, emit, devices);
    this.#peerReboot = new PeerReboot(config, this.#powerOns, this.#peers);
  }

  /** The fence history, oldest first, followed by this node's pending fences. */
  get history(): readonly FenceRecord[] {
    const pending = [...this.#fences.values()].map((fence) => recordOf(fence, "pending", undefined));
    return [...this.#records.all, ...pending];
  }

  isFencing(target: string): boolean {
    return this.#fences.get(target)?.want === "off";
  }

  underWay(nowMs: number): readonly { readonly what: string; readonly sinceMs: number }[] {
    return [
      ...[...this.#fences.values()].map((fence) => ({ what: formatProgress(fence, nowMs), sinceMs: fence.startedMs })),
      ...this.#powerOns.underWay.map((powerOn) => ({ what: formatPowerOn(powerOn, nowMs), sinceMs: powerOn.sinceMs })),
    ];
  }

  deadlineMs(): number | undefined {
    let first = earliest(this.#powerOns.deadlineMs(this.#nowMs), this.#lateCutOffs.deadlineMs);
    for (const fence of [...this.#fences.values(), ...this.#lateCutOffs.all])
      first = earliest(first, fence.wakeMs, fence.switching?.deadlineMs());
    return first;
  }

  step(input: FencerInput, nowMs: number): FencerEffect[] {
    this.#effects = [];
    this.#nowMs = nowMs;
    this.#handle(input);
    for (const { switching } of this.#users) if (switching?.result === undefined) switching?.wake(nowMs);
    this.#advance();
    this.#peers.publish([...this.#fences.values()], this.#lateCutOffs.all, this.#powerOns, nowMs);
    return [...this.#effects, ...this.#peerReboot.follow(this.#fences, this.#cib, this.#moment)];
  }

  #handle(input: FencerInput): void {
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
        this.#lateCutOffs.inherit(this.#peers.abandonedCutOffs(input));
        for (const powerOn of this.#peers.established(input, this.#records.all, nowMs)) this.#powerOns.add(powerOn);
        this.#peerReboot.resume(nowMs);
        this.#powerOns.established(input, this.#peers.isCoordinator, nowMs);
        break;
      case "fence-records":
        this.#learn(input.records);
        break;
      case "fences-under-way":
        this.#peers.receive(input.from, input, nowMs);
        for (const fence of input.causes) this.#causes.announce(fence, nowMs);
        break;
      case "node-failing":
        this.#causes.announce(
          { target: this.#callers.nameOf(input.node), life: input.incarnation, cause: input.cause },
          nowMs,
        );
        break;
      case "watched":
        this.#onLiveness(input.node, input.incarnation, input.heard);
        break;
      case "needless":
        this.#drop(input.target, input.why);
        break;
      case "fence-confirmed":
        // The operator may be working inside the machine, or may want to start it.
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

  /** Merges the fence records of another node, and cancels the power-ons that a later fence has made obsolete. */
  #learn(records: readonly FenceRecord[]): void {
    const learned = this.#records.learn(records);
    this.#peers.forward(learned);
    for (const record of learned) {
      this.#causes.learn(record);
      this.#powerOns.learn(record);
    }
  }

  get #users(): readonly DeviceUser[] {
    return [...this.#fences.values(), ...this.#powerOns.all, ...this.#lateCutOffs.all];
  }

  /** Advances all fences to a fixed point: one that frees a device may let another begin. */
  #advance(): void {
    do {
      this.#powerOns.collect(this.#nowMs);
      this.#lateCutOffs.collect(this.#nowMs);
      for (const fence of [...this.#fences.values()]) {
        const { switching, wakeMs } = fence;
        if (!this.#isPrimary && fence.want === "on" && isStorageLevel(levelOf(fence))) this.#refuseUnfencing(fence);
        else if (switching?.result !== undefined && fence.phase === "delay")
          this.#earlyReadingEnded(fence, switching.result);
        else if (switching?.result !== undefined) this.#deviceEnded(fence, switching, switching.result);
        else if (wakeMs !== undefined && wakeMs <= this.#nowMs) this.#waitEnded(fence);
      }
      for (const fence of queueOf(this.#fences.values())) this.#startQueued(fence);
      this.#powerOns.start((device) => blockingUsers(this.#users, device, "on").length === 0, this.#nowMs);
    } while (this.#users.some(({ switching }) => switching?.result !== undefined));
  }

  /**
   * Fails an unfencing outside a primary view. Another partition may just have cut the node off, and relies on that.
   */
  #refuseUnfencing(fence: Fence): void {
    const why = "this partition has no quorum, so it cannot unfence a node";
    fence.switching?.abort(why);
    this.#fail(fence, why);
  }

  /** Merges a request into the target's running fence, or else begins a new fence. */
  #begin(received: FenceOrder): void {
    const requested = this.#causes.requestedFor(received);
    const order = { ...received, action: requested ?? received.action };
    const { target, action } = order;
    const nowMs = this.#nowMs;

    const running = this.#fences.get(target);
    if (running !== undefined && tryMergeRequest(running, order)) {
      if (running.want === "off") this.#causes.announce(announcementOf(running), nowMs);
      return;
    }

    this.#preempt(target, running);
    const { levels, refusal } = this.#levelsFor(order);
    const fence = newFence(order, {
      levels,
      cause: this.#causes.of(order),
      causeIncarnation: order.life ?? this.#callers.lastIncarnationOf(target),
      memberIncarnation: this.#callers.memberNamed(target)?.incarnation,
      requested,
      isForAbsence: order.byHand !== true && this.#callers.memberNamed(target) === undefined,
      startedMs: nowMs,
      epochMs: Math.round(nowMs + this.#epochOffsetMs),
    });

    if (action !== "on") this.#causes.announce(announcementOf(fence), nowMs);
    this.#effects.push({ type: "fence-begins", target, action, why: fence.cause.text });
    if (levels.length === 0 || this.#fences.size >= MAX_FENCES) {
      this.#fail(fence, levels.length === 0 ? refusal : `${MAX_FENCES} fences are under way already`);
      return;
    }

    assert(!this.#fences.has(target), `two fences of ${target} at once`);
    this.#fences.set(target, fence);
    beginDelay(fence, order, {
      config: this.#config,
      callers: this.#callers,
      cib: this.#cib,
      moment: this.#moment,
      users: this.#users,
      nowMs,
      note: (text) => this.#note(target, text, "info"),
    });
  }

  /** Cancels the node's running fence and its power-ons, to make way for a new fence. */
  #preempt(target: string, running: Fence | undefined): void {
    const why = "another fence of this node was requested";

    // An operator's "on" that was sent already must finish first, like the power-on of a reboot.
    const byHand = running && asPowerOn(running);
    if (byHand !== undefined) this.#fences.delete(target);
    this.#drop(target, why);
    this.#powerOns.supersede(target, why, byHand);
  }

  #levelsFor(order: Pick<Fence, "target" | "action">): UsableLevels {
    const want = order.action === "on" ? "on" : "off";
    const callerOf = (device: FenceDevice) => this.#callers.callerNameFor(device, order.target, want);
    return usableLevels(this.#cib, order, this.trust, callerOf, this.#moment);
  }

  /**
   * Starts the next device of a queued fence. Before the first device, reads the levels again, because the
   * configuration may have been corrected while the fence waited.
   */
  #startQueued(fence: Fence): void {
    if (!fence.hasBegun && fence.levelIndex === 0 && fence.timings.length === 0) {
      const { levels, refusal } = this.#levelsFor(fence);
      fence.levels = levels;
      if (levels.length === 0) this.#fail(fence, refusal);
    }
    this.#startDevice(fence);
  }

  /** Ends the delay of a fence race if the target has no power (delay.ts). */
  #earlyReadingEnded(fence: Fence, { ok: isOff }: SwitchResult): void {
    fence.switching = undefined;
    if (!isOff) return;
    this.#note(fence.target, "it reads as off already, so the delay ends", "info");
    this.#waitEnded(fence);
  }

  /** Reports self-fenced nodes that are back, and drops each fence whose target has rejoined before any switching. */
  #membersChanged(): void {
    const incarnations = new Map(this.#callers.members.map(({ id, incarnation }) => [id, incarnation]));
    this.#effects.push(...this.#fenced.returned(incarnations));
    for (const { target, isForAbsence, hasBegun } of [...this.#fences.values()]) {
      if (!isForAbsence || hasBegun || this.#callers.memberNamed(target) === undefined) continue;
      this.#drop(target, "it has rejoined, so it is not fenced");
      this.#effects.push({ type: "fence-dropped", target });
    }
  }

  /**
   * Starts the fence's current device. The fence stays queued while the device is busy, or while an earlier
   * command for the target could undo it.
   */
  #startDevice(fence: Fence): void {
    const { target, want, action } = fence;
    const device = currentEntry(fence)?.device;
    if (device === undefined || this.#powerOns.awaitsSuperseded(target) || this.#lateCutOffs.delays(fence)) return;

    const blockers = blockingUsers(this.#users, device, want);
    // A power-off preempts a power-on.
    const yielding =
      want === "off"
        ? blockers.find(({ switching }) => switching?.order.want === "on" && !switching.isLastAttempt)
        : undefined;
    if (yielding !== undefined) {
      yielding.switching?.abort("another node has to be switched off first");
      yielding.switching = undefined;
      if (yielding.phase !== undefined) yielding.phase = "queue";
    } else if (blockers.length > 0) return;

    fence.hasBegun ||= device.type !== WATCHDOG;
    fence.phase = "device";

    const isLast = fence.levelIndex >= fence.levels.length - 1;
    const order = {
      device,
      target,
      want,
      timeoutMs: deviceTimeoutMs(device, action, fence.timeoutMs),

      // After the settle time, the device is only read.
      attempts: fence.offSinceMs === undefined ? deviceAttempts(device, action, isLast) : 0,
      backoffMs: POLL_FIRST_MS,
    };
    fence.switching = new Switching(order, this.#callers, this.#nowMs);
    fence.by = fence.switching.by ?? fence.by;
  }

  /** Goes on after a device has finished: with the level's next device, the settle time, or the next level. */
  #deviceEnded(fence: Fence, switching: Switching, result: SwitchResult): void {
    const { order, caller, by } = switching;
    fence.switching = undefined;
    fence.by = by ?? fence.by;
    if (caller !== undefined) this.#callers.noteResult(caller, order.device, fence.target, result.ok);

    if (!result.ok) {
      const failure = { device: order.device.id, by, reason: result.reason };
      fence.failures.push(failure);
      fence.failedLevels.add(deviceIds(levelOf(fence)));
      noteLeftOff(fence, this.#nowMs);
      if (!this.#tryNextLevel(fence, formatFailures([failure]))) this.#fail(fence, formatFailures(fence.failures));
      return;
    }

    // This was the second reading, after the settle time.
    if (fence.offSinceMs !== undefined) {
      this.#verifyStillOff(fence, fence.entryIndex + 1);
      return;
    }

    fence.incarnation = switching.incarnation;
    fence.incarnationAtReading = switching.incarnationAtReading;
    fence.timings.push(result.timing);
    fence.entryIndex += 1;
    if (currentEntry(fence) !== undefined) fence.phase = "queue";
    else if (fence.want === "on") this.#confirm(fence);
    else this.#settle(fence);
  }

  /** Begins the settle time, once all devices of the level read "off". */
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

  /** Goes on after the initial delay or the settle time. */
  #waitEnded(fence: Fence): void {
    fence.wakeMs = undefined;
    fence.switching?.abort("the delay is over");
    fence.switching = undefined;
    if (fence.phase === "settle") this.#verifyStillOff(fence, 0);
    else fence.phase = "queue";
  }

  /**
   * Queues a second reading of the next device that has a settle time, from the index `from` on. The power must have
   * stayed off: an earlier "on" may have arrived late, or from an unreachable node.
   */
  #verifyStillOff(fence: Fence, from: number): void {
    const next = fence.timings.findIndex(({ settleMs }, at) => at >= from && settleMs > 0);
    if (next < 0) {
      this.#awaitSilence(fence);
      return;
    }
    fence.entryIndex = next;
    fence.phase = "queue";
  }

  /**
   * Asks the network thread whether the target has fallen silent. A remote node, or a node that this fencer has never
   * seen, has no heartbeats to check, so its fence is confirmed at once.
   */
  #awaitSilence(fence: Fence): void {
    const node = this.#callers.idOf(fence.target);
    if (node === this.#config.self) {
      // This node is still running, so the device is wrong.
      this.#contradicted(fence, { id: node, incarnation: fence.incarnation });
    } else if (node !== undefined && fence.incarnation > 0) {
      fence.phase = "silence";
      this.#effects.push({ type: "watch", node, incarnation: Math.max(fence.incarnation, fence.incarnationAtReading) });
    } else {
      this.#confirm(fence);
    }
  }

  /** Handles the liveness verdict on a node that was read as off. */
  #onLiveness(node: NodeId, incarnation: Incarnation, isAlive: boolean): void {
    const target = this.#callers.nameOf(node);
    const fence = this.#fences.get(target);
    if (fence?.phase === "silence" && incarnation >= fence.incarnation) {
      if (isAlive && incarnation === fence.incarnation && !onlyWatchdogs(levelOf(fence))) {
        this.#contradicted(fence, { id: node, incarnation });
        return;
      }
      // An incarnation that joined after the command either died with it, or started afterwards and is healthy.
      if (!isAlive) fence.incarnation = incarnation;
      this.#confirm(fence);
      return;
    }

    // No fence waits for this verdict. If the incarnation was fenced earlier, it has survived.
    if (isAlive) this.#effects.push(...this.#fenced.foundAlive(target, { id: node, incarnation }, this.#nowMs));
  }

  /**
   * Handles a target that is alive although its devices read "off". After storage fencing, the target gets time to
   * terminate. Otherwise, or after that time, the level has failed.
   */
  #contradicted(fence: Fence, incarnation: NodeIncarnation): void {
    const ending = requestTermination(fence, incarnation, incarnation.id === this.#config.self, this.#nowMs);
    this.#effects.push(...(ending ?? []));
    if (ending !== undefined) return;

    const text = this.trust.contradicted(levelOf(fence), fence.target);
    this.#note(fence.target, text, "error");
    if (!this.#tryNextLevel(fence, text)) this.#fail(fence, text);
  }

  #confirm(fence: Fence): void {
    const { target, timings, switching } = fence;
    const isReadBack = timings.length > 0 && timings.length === levelOf(fence).length && switching === undefined;
    assert(this.#fences.get(target) === fence, `a fence of ${target} is confirmed after it has ended`);
    assert(isReadBack, `a fence of ${target} is confirmed before each device has been read`);

    this.#fences.delete(target);
    if (fence.want === "off") this.#fenced.note(this.#callers.idOf(target), fence);
    const powerOns = powerOnsAfter(fence, this.#nowMs);
    if (isKeptOff(fence)) fence.action = "off";

    const before = fence.failures.length === 0 ? "" : `. Earlier attempts failed: ${formatFailures(fence.failures)}`;
    const text = `${fence.cause.text}${before}${formatLeftOff(fence, [...levelOf(fence), ...powerOns])}`;
    const record = { ...recordOf(fence, "done", this.#nowMs - fence.startedMs), text };
    this.#effects.push({ type: "fence-outcome", record, ok: true, life: fence.want === "off" ? fence.incarnation : 0 });
    this.#remember(record);
    for (const powerOn of powerOns) this.#powerOns.add(powerOn);
  }

  /** Moves on to the next level whose devices are trusted. Returns false if nothing is left to try. */
  #tryNextLevel(fence: Fence, failure: string): boolean {
    const isNext = (level: readonly LevelEntry[], at: number) =>
      at > fence.levelIndex && this.trust.objection(level) === undefined;
    if (!fence.levels.some(isNext)) this.#addRound(fence);
    const next = fence.levels.findIndex(isNext);
    const device = fence.levels[next]?.[0]?.device;
    if (device === undefined) return false;

    fence.levelIndex = next;
    fence.entryIndex = 0;
    fence.timings = [];
    fence.offSinceMs = undefined;
    fence.phase = "queue";

    const caller = this.#callers.callerNameFor(device, fence.target, fence.want);
    const from = caller === undefined ? "" : `, from ${caller}`;
    this.#note(fence.target, `${failure}; trying ${device.id} next${from}`, "warning");
    return true;
  }

  /**
   * Appends the failed levels again, to be tried from other nodes (rounds.ts). Only the coordinator does that, because
   * members call devices for no other node.
   */
  #addRound(fence: Fence): void {
    if (!this.#peers.isCoordinator || !allowsRound(fence, this.#callers, this.#isPrimary, this.#nowMs)) return;

    fence.levels = [...fence.levels, ...levelsToRepeat(fence, this.#levelsFor(fence).levels, this.#callers)];
    fence.failedLevels.clear();
  }

  #fail(fence: Fence, failure: string): void {
    const text = `${failure}${formatLeftOff(fence, [])}`;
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

  /** Cancels the node's fence, if any, without an outcome. */
  #drop(target: string, why: string): void {
    const fence = this.#fences.get(target);
    if (fence === undefined) return;
    this.#lateCutOffs.finishOrAbort(fence, why);
    if (fence.requested !== undefined) this.#causes.withdraw(target);
    this.#fences.delete(target);
    this.#note(target, why, "warning");
  }

  #note(target: string, text: string, severity: "info" | "warning" | "error"): void {
    this.#effects.push({ type: "fence-note", target, text, severity });
  }
}
