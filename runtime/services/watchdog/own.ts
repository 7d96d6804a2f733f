// Watchdog self-fencing for this node: arms the device, and publishes the promise on which the other nodes rely.
//
// The promise says that this node runs nothing once it has been out of touch for a stated time, the total. It is a node
// attribute in the CIB, made once the watchdog is armed and withdrawn before it is disarmed. While the promise stands,
// resources start only under a valid lease. A node that loses its lease stops its resources, and is reset if that
// fails.
//
// The network thread holds the lease and decides when to feed the watchdog (kernel/watchdog). This class sends it the
// terms, which are numbered, and gets back the status of the lease under those terms.
//
// A node that loses the shared disk keeps its promise, because its lease from the other members still ends in time. But
// it starts nothing before it has read its slot once, because that reading clears an old reset request.
//
// After a crash, the next process finds the watchdog armed. To open the device is to feed it, so that waits until the
// node is in a primary view again, which restarts the others' wait. If that takes too long, the machine is reset.
//
// README.md has the terms and an example.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { effectiveQuorum } from "../../kernel/quorum/effective.ts";
import { otherPartitionOf } from "../../kernel/quorum/other-partition.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import {
  deviceTimeoutMs,
  isLeaseLongEnough,
  type LeaseStatus,
  leastTotalMs,
  type OtherPartition,
  type WatchdogDevice,
  type WatchdogOrder,
  type WatchdogTerms,
} from "../../kernel/watchdog/types.ts";
import { lastWritten, type Moment } from "../../model/cib/moment.ts";
import { isModeChanging } from "../../model/records/quorum.ts";
import type { FencingLoss } from "../../model/records/unfenceable.ts";
import {
  isSamePromise,
  OWN_REQUEST,
  promiseEdits,
  promiseOfNode,
  type WatchdogPromise,
  type WatchdogUse,
  watchdogUse,
} from "../../model/watchdog.ts";
import type { UntimedEvent } from "../node-events.ts";
import { hasOtherFencing } from "./marks.ts";
import { strandedNodes } from "./stranded.ts";

const CHANGE_RETRY_MS = 1_000;
const ARM_RETRY_MS = 60_000;

export interface OwnWatchdogConfig {
  readonly self: NodeId;
  readonly name: string;
  readonly runId: string;
  readonly quorum: (cib: Element) => QuorumConfig;
  readonly detectionTimeoutMs: number;
  /** The previous process has left the watchdog armed. */
  readonly inheritsWatchdog?: boolean | undefined;
}

export type OwnWatchdogEffect =
  | WatchdogOrder
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "event"; readonly event: UntimedEvent };

export class OwnWatchdog {
  readonly #config: OwnWatchdogConfig;
  #cib: Element;
  #configured: WatchdogUse | undefined;
  /** The longest timeout that the device has taken. */
  #slowestMs = 0;
  /** The committed promise. */
  #promised: WatchdogPromise | undefined;
  /** A promise whose commit is uncertain until a later primary view. */
  #uncertain: { readonly promise: WatchdogPromise; readonly view: number } | undefined;
  #quorumState: QuorumState | undefined;
  /** Nothing runs here. */
  #isQuiet = true;
  #resetRequested = false;
  #device: WatchdogDevice | undefined;
  /** The total time for which the device was last armed. */
  #armedForMs = 0;
  /** This node is leaving with services still running. */
  #isWithdrawing = false;
  /** The members whose unmanaged services would outlast the quorum (stranded.ts). */
  #stranded: readonly NodeId[] = [];
  #moment: Moment | undefined;
  /**
   * The number of the latest terms. It is never reset, or a late status could be mistaken for one about newer terms.
   */
  #lastNumber = 0;
  #terms: WatchdogTerms | undefined;
  #lease: LeaseStatus | undefined;
  /** The pending change of the promise. */
  #pendingChange: { readonly id: string; readonly promise: WatchdogPromise | undefined } | undefined;
  /** The number of changes requested so far, for their ids. */
  #count = 0;
  /** Something has changed since the last `reconcile`. */
  #isStale = true;
  /** After a failed change of the promise, the next one waits until then. */
  #pauseUntilMs: number | undefined;
  #armAgainMs: number | undefined;
  #lastReported = "";
  /**
   * What this node has lost: its watchdog or the shared disk. The loss lasts until the node holds a lease under its
   * promise again.
   */
  #loss: FencingLoss | undefined;
  /** Whether another device can fence this node. It is computed only during a loss. */
  #hasOtherFencing = false;

  constructor(config: OwnWatchdogConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
    this.setCib(cib);
  }

  /**
   * The configured use of the watchdog. A derived total is lengthened if the device or the detection timeout needs
   * that.
   */
  get #use(): WatchdogUse | undefined {
    const use = this.#configured;
    if (use?.isDerived !== true) return use;
    return { ...use, totalMs: leastTotalMs(use.totalMs, this.#config.detectionTimeoutMs, this.#slowestMs) };
  }

  get isUsed(): boolean {
    return this.#use !== undefined || this.isReliedOn || this.#terms !== undefined;
  }

  /** Why this node cannot be fenced by its watchdog, if so. */
  get problem(): string | undefined {
    const objection = this.#use?.objection;
    if (objection !== undefined) return `${objection.cause} ${objection.fix}`;
    if (this.#device !== undefined && "problem" in this.#device) return this.#device.problem;
    const { twoNode, deviceVotes, acceptLoss } = effectiveQuorum(
      this.#config.quorum(this.#cib),
      this.#quorumState?.view,
    );
    if (deviceVotes !== undefined)
      return "The quorum device of Corosync could give quorum to any other partition. Use a fence device instead of the watchdog.";
    if (twoNode && this.#use?.disk === undefined)
      return "With armed watchdogs, a network partition would reset both nodes. Use an arbiter, a shared disk, or a fence device.";
    if (acceptLoss) return "With acceptLoss in a configuration file, two partitions could be active at once.";
    return this.#tooShort();
  }

  /** For the operator: the problem, or else a lost disk. */
  get problemText(): string | undefined {
    const { name } = this.#config;
    if (this.problem !== undefined) return `${name} cannot be fenced by its watchdog. ${this.problem}`;
    if (!this.#hasLostDisk) return undefined;
    return `${name} cannot read its slot on the shared disk ${this.#terms?.disk}. Check the path to that disk.`;
  }

  /** Why nothing can fence this node, if so. */
  get unfenceable(): FencingLoss | undefined {
    return this.#hasOtherFencing ? undefined : this.#loss;
  }

  /** Why an activation has to wait, although the view allows it. */
  get obstacle(): string | undefined {
    if (this.gate(true) === true) return undefined;
    const cause = this.#isSlotUnread ? `cannot read the shared disk ${this.#terms?.disk}` : "gets no watchdog lease";
    return `${this.#config.name} ${cause}, so it could not be fenced in time`;
  }

  /** The problem, if the total time leaves too short a lease with this device. */
  #tooShort(): string | undefined {
    if (this.#use === undefined || (this.#device !== undefined && "problem" in this.#device)) return undefined;
    const isArmedFor = this.#armedForMs === this.#use.totalMs;
    const timeoutMs = (isArmedFor ? this.#device?.timeoutMs : undefined) ?? deviceTimeoutMs(this.#use.totalMs);
    const { detectionTimeoutMs } = this.#config;
    if (isLeaseLongEnough(this.#use.totalMs, timeoutMs, detectionTimeoutMs)) return undefined;
    const leastMs = leastTotalMs(this.#use.totalMs, detectionTimeoutMs, timeoutMs);
    return `The watchdog of ${this.#config.name} resets after ${timeoutMs / 1000} s at the earliest, so stonith-watchdog-timeout must be ${Math.ceil(leastMs / 1000)} s or more.`;
  }

  /**
   * Restricts the view's permission to activate resources. While the others rely on this watchdog, true becomes
   * undefined ("wait") unless the node holds a lease.
   */
  gate(allowed: boolean | undefined): boolean | undefined {
    if (allowed !== true || !this.isReliedOn) return allowed;
    return this.#holdsLease && this.#terms?.idle === false ? true : undefined;
  }

  /** True if the others may rely on this node's watchdog. */
  get isReliedOn(): boolean {
    return this.#promised !== undefined || this.#pendingChange !== undefined || this.#uncertain !== undefined;
  }

  get #promises(): readonly WatchdogPromise[] {
    return [this.#promised, this.#pendingChange?.promise, this.#uncertain?.promise].filter((one) => one !== undefined);
  }

  get #hasLostDisk(): boolean {
    const [terms, lease] = [this.#terms, this.#lease];
    return terms?.disk !== undefined && lease?.hasLostDisk === true && lease.number >= terms.firstNumber;
  }

  get #isSlotUnread(): boolean {
    return this.#terms?.usesDisk === true && this.#lease?.readsSlot !== true;
  }

  /** The lease is held under the current terms. With a shared disk, the SBD slot must have been read too. */
  get #holdsLease(): boolean {
    const lease = this.#lease;
    return lease?.held === true && !this.#isSlotUnread && lease.number === this.#terms?.number;
  }

  get #isPrimary(): boolean {
    return this.#quorumState?.established === true && this.#quorumState.primary;
  }

  setCib(cib: Element, moment?: Moment): void {
    const before = childNamed(this.#cib, "configuration");
    this.#cib = cib;
    this.#moment = moment;
    this.#findStranded();
    const use = watchdogUse(cib, moment);
    // Most changes affect only the status.
    if (before === childNamed(cib, "configuration") && use === this.#configured && !this.#isStale) return;
    this.#configured = use;
    this.#promised = promiseOfNode(cib, `${this.#config.self}`);
    this.#isStale = true;
  }

  setQuorumState(quorumState: QuorumState): void {
    this.#quorumState = quorumState;
    this.#findStranded();
    const isLater = quorumState.view.id.number > (this.#uncertain?.view ?? Number.POSITIVE_INFINITY);
    if (isLater && this.#isPrimary) this.#uncertain = undefined;
    this.#isStale = true;
  }

  #findStranded(): void {
    const { self, quorum } = this.#config;
    const wasStranded = this.#stranded.includes(self);
    const moment = this.#moment ?? lastWritten(this.#cib);
    const isUsed = watchdogUse(this.#cib, moment) !== undefined;
    this.#stranded = isUsed ? strandedNodes(this.#cib, this.#quorumState, quorum, moment) : [];
    this.#isStale ||= wasStranded !== this.#stranded.includes(self);
  }

  /** True if another node's watchdog would reset it once this node leaves. */
  get wouldStrand(): boolean {
    return this.#stranded.some((id) => id !== this.#config.self && promiseOfNode(this.#cib, `${id}`) !== undefined);
  }

  setQuiet(isQuiet: boolean): void {
    this.#isQuiet = isQuiet;
    this.#isStale = true;
  }

  setDevice(device: WatchdogDevice): void {
    this.#device = device;
    if ("timeoutMs" in device) this.#slowestMs = Math.max(this.#slowestMs, device.timeoutMs);
    this.#isStale = true;
  }

  setLeaseStatus(lease: LeaseStatus): void {
    this.#lease = lease;
    this.#isStale = true;
  }

  /** A node that is about to be reset fences nobody. */
  get isResetRequested(): boolean {
    return this.#resetRequested || this.#lease?.resetRequested === true;
  }

  /** Lets the watchdog reset this machine. The request cannot be revoked. */
  requestReset(): void {
    this.#resetRequested = this.isUsed;
    this.#isStale = true;
  }

  onResponse(requestId: string, outcome: ChangeOutcome, nowMs: number): void {
    if (requestId !== this.#pendingChange?.id) return;
    const { promise } = this.#pendingChange;
    if (outcome.outcome === "done") this.#promised = promise;
    // The promise may have been committed, and then the others rely on it.
    else if (outcome.outcome === "unknown" && promise !== undefined)
      this.#uncertain = { promise, view: this.#quorumState?.view.id.number ?? 0 };
    this.#pendingChange = undefined;
    this.#isStale = true;
    if (outcome.outcome !== "done") this.#pauseUntilMs = nowMs + CHANGE_RETRY_MS;
  }

  /** Withdraws the promise, because services keep running after this node leaves. */
  withdraw(): void {
    this.#isStale ||= !this.#isWithdrawing;
    this.#isWithdrawing = true;
  }

  deadlineMs(nowMs: number): number | undefined {
    const nextMs = earliest(this.#pauseUntilMs, this.#armAgainMs);
    return this.isUsed && nextMs !== undefined ? Math.max(nowMs, nextMs) : undefined;
  }

  /** Brings the device and the promise in line with the configuration and the view. */
  reconcile(nowMs: number): OwnWatchdogEffect[] {
    const isDue = (atMs: number | undefined) => atMs !== undefined && atMs <= nowMs;
    if (this.#use === undefined) this.#loss = undefined;
    if (!this.isUsed || !(this.#isStale || isDue(this.#pauseUntilMs) || isDue(this.#armAgainMs))) return [];

    this.#isStale = false;
    if (isDue(this.#pauseUntilMs)) this.#pauseUntilMs = undefined;
    if (isDue(this.#armAgainMs)) this.#armAgain();

    // The device comes first, because the promise depends on it.
    const effects: OwnWatchdogEffect[] = [];
    const withdraws = this.#isWithdrawing || this.#stranded.includes(this.#config.self);
    const shouldPromise = this.#use !== undefined && this.problem === undefined && !withdraws;
    if (this.#hasFailed) this.#armAgainMs ??= nowMs + ARM_RETRY_MS;
    const order = this.#order(shouldPromise);
    if (order !== undefined) effects.push(order);
    this.#findLoss();

    // An earlier promise stands until it is known whether the device works.
    if (shouldPromise && this.#device === undefined) return effects;

    this.#reportProblem(effects);
    // A promise that keeps every service from starting is not needed if another device can fence this node.
    const isNeedless = this.#isSlotUnread && this.#hasLostDisk && this.#hasOtherFencing;
    const request = this.#promise(shouldPromise && !isNeedless ? this.#use : undefined);
    if (request !== undefined) effects.push({ type: "change", request });
    return effects;
  }

  /**
   * Updates `#loss`. A slot that has not been read yet counts as a lost disk at once, so that the coordinator knows of
   * it before it plans for a node that has joined.
   */
  #findLoss(): void {
    if (this.#use === undefined) return;

    if (this.problem !== undefined) this.#loss = "watchdog";
    else if (this.#isSlotUnread || this.#hasLostDisk) this.#loss = "disk";
    else if (this.#promised !== undefined && this.#holdsLease) this.#loss = undefined;

    this.#hasOtherFencing = this.#loss !== undefined && hasOtherFencing(this.#cib, this.#config.name, this.#moment);
  }

  get #hasFailed(): boolean {
    return this.#device !== undefined && "problem" in this.#device;
  }

  /** Forgets that the device has failed, so that it is armed again. Its driver may have been loaded since. */
  #armAgain(): void {
    this.#armAgainMs = undefined;
    if (!this.#hasFailed) return;
    this.#device = undefined;
    this.#terms = undefined;
  }

  /**
   * The order that arms or disarms the device, or changes its terms. Undefined if nothing changes. The device is
   * disarmed only when the node should not promise, no promise may still stand, and no reset was requested.
   */
  #order(shouldPromise: boolean): WatchdogOrder | undefined {
    const awaitsReadmission = this.#config.inheritsWatchdog === true && this.#lastNumber === 0 && !this.#isPrimary;
    if (this.#hasFailed || awaitsReadmission) return undefined;
    if (!shouldPromise && !this.isReliedOn && !this.#resetRequested) {
      if (this.#terms === undefined) return undefined;
      this.#terms = undefined;
      return { type: "watchdog", timeoutMs: 0 };
    }

    // The shortest total applies, among the configured one and all promises on which another node may rely.
    const all = [this.#use, ...this.#promises].filter((one) => one !== undefined);
    if (all.length === 0) return undefined;
    const totalMs = Math.min(...all.map((one) => one.totalMs));
    const next = this.#termsFor(totalMs, shouldPromise);
    if (this.#terms !== undefined && sameTerms(this.#terms, next)) return undefined;
    this.#terms = next;
    this.#lastNumber = next.number;
    this.#armedForMs = totalMs;
    return { type: "watchdog", terms: next, timeoutMs: deviceTimeoutMs(totalMs) };
  }

  #termsFor(totalMs: number, shouldPromise: boolean): WatchdogTerms {
    const quorumState = this.#quorumState;
    const disk = this.#use?.disk;
    const promises = this.#promises;

    // Only a busy node is reset when its lease ends. Before it has promised, a node becomes busy only once it holds a
    // lease.
    const isBusy = this.isReliedOn
      ? this.#isPrimary || !this.#isQuiet
      : shouldPromise && this.#isPrimary && this.#lease?.held === true;
    const firstNumber = this.#terms?.firstNumber ?? this.#lastNumber + 1;
    return {
      number: this.#lastNumber + 1,
      firstNumber,
      ...(this.#config.inheritsWatchdog === true && firstNumber === 1 ? { isInherited: true } : {}),
      totalMs,
      ...(quorumState?.established === true && quorumState.quorate ? { view: quorumState.view.id } : {}),
      otherPartition: this.#otherPartition(),
      idle: !isBusy,
      ...given({ disk }),
      // A promise for another disk, or for none, needs the network lease.
      usesDisk: disk !== undefined && promises.length > 0 && promises.every((promise) => promise.disk === disk),
      resetRequested: this.#resetRequested,
    };
  }

  /** How another partition could get quorum without this node. The lease ends if that may have happened. */
  #otherPartition(): OtherPartition {
    const { self, quorum } = this.#config;
    const state = this.#quorumState;
    const rules = effectiveQuorum(quorum(this.#cib), state?.view);
    const other = otherPartitionOf(rules, self, state);

    // While the quorum mode changes, the other half may be a step ahead or behind, unless this half has won the tie.
    const hasWonTie = state?.primary === true && state.votes * 2 <= rules.nodeVotes;
    return isModeChanging(this.#cib) && !hasWonTie ? { ...other, half: "any" } : other;
  }

  /**
   * The request that makes or changes the promise, or withdraws it if `use` is undefined. The node promises only what
   * its lease already guarantees.
   */
  #promise(use: WatchdogUse | undefined): ChangeRequest | undefined {
    if (!this.#isPrimary || this.#pendingChange !== undefined || this.#pauseUntilMs !== undefined) return undefined;

    const promise = use && { totalMs: use.totalMs, ...given({ disk: use.disk }) };
    const isRead = promise?.disk === undefined || this.#lease?.readsSlot === true;
    const isGuaranteed = this.#holdsLease && isRead && this.#terms?.idle === false;
    if (isSamePromise(promise, this.#promised) || (promise !== undefined && !isGuaranteed)) return undefined;

    const { self, name, runId } = this.#config;
    const edits = promiseEdits(this.#cib, `${self}`, promise);
    if (edits.length === 0) return undefined;

    this.#count += 1;
    const id = `${runId}${OWN_REQUEST}${this.#count}`;
    this.#pendingChange = { id, promise };
    const why = promise === undefined ? "its watchdog can no longer fence it" : "its watchdog is armed";
    return { id, edits, who: name, why };
  }

  #reportProblem(effects: OwnWatchdogEffect[]): void {
    const text = this.problemText ?? "";
    if (text === this.#lastReported) return;
    this.#lastReported = text;
    const { name } = this.#config;
    const event =
      text === ""
        ? ({ code: "watchdog-usable", text: `The watchdog of ${name} can fence it.`, severity: "info" } as const)
        : ({ code: "watchdog-unusable", text, severity: "warning" } as const);
    effects.push({ type: "event", event: { kind: "fence", node: name, ...event } });
  }
}

function sameTerms(one: WatchdogTerms, other: WatchdogTerms): boolean {
  return JSON.stringify({ ...one, number: 0 }) === JSON.stringify({ ...other, number: 0 });
}
