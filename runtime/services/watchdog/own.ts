// This node's own watchdog: whether the others may count on it, and what must be so before anything starts here.
//
// They may once the node has promised it, by an attribute in the CIB. It promises when its watchdog is armed, and from that moment nothing begins
// here unless the pulse has said that nobody can have given this node up (runtime/kernel/watchdog). Whoever loses that stops what runs, as
// without quorum, and is reset if it does not succeed. A promise is taken back before the watchdog is disarmed.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, Standing } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { isBugInjected, type Plantable } from "../../kernel/planted-fault.ts";
import { effectiveQuorum } from "../../kernel/quorum/effective.ts";
import { rivalsOf } from "../../kernel/quorum/rivals.ts";
import type { QuorumConfig } from "../../kernel/quorum/terms.ts";
import {
  deviceTimeoutMs,
  leaseMs,
  type Rivals,
  type WatchdogDevice,
  type WatchdogOrder,
  type WatchdogTerms,
  type WatchdogWord,
} from "../../kernel/watchdog/terms.ts";
import { lastWritten, type Moment } from "../../model/cib/moment.ts";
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
import { strandedNodes } from "./stranded.ts";

/** A change that was refused is asked for again after this. */
const ASK_AGAIN_MS = 1_000;
/** Arming that has failed is tried again after this. */
const ARM_AGAIN_MS = 60_000;
/** The others must have been able to form a view without a node before it has to have stopped. */
const DETECTIONS_IN_LEASE = 3;

export interface OwnWatchdogConfig extends Plantable {
  readonly self: NodeId;
  readonly name: string;
  readonly runId: string;
  readonly quorum: (cib: Element) => QuorumConfig;
  readonly detectionTimeoutMs: number;
}

export type OwnWatchdogEffect =
  | WatchdogOrder
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "event"; readonly event: UntimedEvent };

/** Looks after the own watchdog. */
export class OwnWatchdog {
  readonly #config: OwnWatchdogConfig;
  #cib: Element;
  #use: WatchdogUse | undefined;
  /** As the CIB has it. */
  #promised: WatchdogPromise | undefined;
  /** One of which nobody knows whether the others have committed it, until a later view with quorum shows it. */
  #doubted: { readonly promise: WatchdogPromise; readonly view: number } | undefined;
  #standing: Standing | undefined;
  /** Nothing runs here. */
  #isQuiet = true;
  #doomed = false;
  #device: WatchdogDevice | undefined;
  /** The total for which the device was armed last. */
  #armedForMs = 0;
  /** This node leaves, and something goes on running here. */
  #retreats = false;
  /** See stranded.ts. */
  #stranded: readonly NodeId[] = [];
  #moment: Moment | undefined;
  /** Never begins anew: a late word would be taken for one about other terms. */
  #lastNumber = 0;
  #terms: WatchdogTerms | undefined;
  #word: WatchdogWord | undefined;
  /** The change of the promise that is under way. */
  #asked: { readonly id: string; readonly promise: WatchdogPromise | undefined } | undefined;
  #count = 0;
  /** Something has changed. */
  #isStale = true;
  /** No change is asked for before this. */
  #pauseUntilMs: number | undefined;
  #armAgainMs: number | undefined;
  #told = "";

  constructor(config: OwnWatchdogConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
    this.setCib(cib);
  }

  /** There is something to look after; otherwise nothing here costs anything. */
  get isUsed(): boolean {
    return this.#use !== undefined || this.binds || this.#terms !== undefined;
  }

  /** Why this node cannot be fenced by its watchdog; undefined while it can. */
  get problem(): string | undefined {
    if (this.#use?.objection !== undefined) return this.#use.objection;
    if (this.#device !== undefined && "problem" in this.#device) return this.#device.problem;
    const { twoNode, deviceVotes, acceptLoss } = effectiveQuorum(this.#config.quorum(this.#cib), this.#standing?.view);
    if (deviceVotes !== undefined)
      return "The quorum device of Corosync could let any other part of the cluster go on. Use a fence device instead of the watchdog.";
    if (twoNode && this.#use?.disk === undefined)
      return "Two nodes that do not see each other would both be reset. Use an arbiter instead of twoNode, a shared disk, or a fence device.";
    if (acceptLoss) return "With acceptLoss in a configuration file, two parts of the cluster could go on at once.";
    return this.#tooShort();
  }

  get problemText(): string {
    return `${this.#config.name} cannot be fenced by its watchdog. ${this.problem ?? ""}`;
  }

  #tooShort(): string | undefined {
    if (this.#use === undefined || (this.#device !== undefined && "problem" in this.#device)) return undefined;
    const isArmedFor = this.#armedForMs === this.#use.totalMs;
    const timeoutMs = (isArmedFor ? this.#device?.timeoutMs : undefined) ?? deviceTimeoutMs(this.#use.totalMs);
    const neededMs = DETECTIONS_IN_LEASE * this.#config.detectionTimeoutMs;
    if (leaseMs(this.#use.totalMs, timeoutMs) >= neededMs) return undefined;
    let leastMs = this.#use.totalMs;
    while (leaseMs(leastMs, Math.max(timeoutMs, deviceTimeoutMs(leastMs))) < neededMs) leastMs += 1_000;
    return `The watchdog of ${this.#config.name} resets after ${timeoutMs / 1000} s at the earliest, so stonith-watchdog-timeout must be ${Math.ceil(leastMs / 1000)} s or more.`;
  }

  /** What holds here for a primary view; undefined: it will be known soon. */
  gate(allowed: boolean | undefined): boolean | undefined {
    if (allowed !== true || !this.binds) return allowed;
    return this.#isHeld && this.#terms?.idle === false ? true : undefined;
  }

  /** The others may count on it that this node is off in time. */
  get binds(): boolean {
    return this.#promised !== undefined || this.#asked !== undefined || this.#doubted !== undefined;
  }

  /** All that the others may count on now. */
  get #promises(): readonly WatchdogPromise[] {
    return [this.#promised, this.#asked?.promise, this.#doubted?.promise].filter((one) => one !== undefined);
  }

  /** Said of the present terms. Messages on a shared disk must be read before anybody counts on that. */
  get #isHeld(): boolean {
    const word = this.#word;
    const isObeyed = this.#terms?.usesDisk !== true || word?.readsSlot === true;
    return word?.held === true && isObeyed && word.number === this.#terms?.number;
  }

  get #acts(): boolean {
    return this.#standing?.established === true && this.#standing.primary;
  }

  setCib(cib: Element, moment?: Moment): void {
    const before = childNamed(this.#cib, "configuration");
    this.#cib = cib;
    this.#moment = moment;
    this.#findStranded();
    const use = watchdogUse(cib, moment);
    // Most changes concern the status alone.
    if (before === childNamed(cib, "configuration") && use === this.#use && !this.#isStale) return;
    this.#use = use;
    this.#promised = promiseOfNode(cib, `${this.#config.self}`);
    this.#isStale = true;
  }

  setStanding(standing: Standing): void {
    this.#standing = standing;
    this.#findStranded();
    const isLater = standing.view.id.number > (this.#doubted?.view ?? Number.POSITIVE_INFINITY);
    if (isLater && this.#acts) this.#doubted = undefined;
    this.#isStale = true;
  }

  #findStranded(): void {
    const { self, quorum } = this.#config;
    const wasStranded = this.#stranded.includes(self);
    const moment = this.#moment ?? lastWritten(this.#cib);
    const isUsed = watchdogUse(this.#cib, moment) !== undefined;
    this.#stranded = isUsed ? strandedNodes(this.#cib, this.#standing, quorum, moment) : [];
    this.#isStale ||= wasStranded !== this.#stranded.includes(self);
  }

  /** If this node left now, the watchdog of another one would reset it. */
  get wouldStrand(): boolean {
    return this.#stranded.some((id) => id !== this.#config.self && promiseOfNode(this.#cib, `${id}`) !== undefined);
  }

  setQuiet(isQuiet: boolean): void {
    this.#isQuiet = isQuiet;
    this.#isStale = true;
  }

  setDevice(device: WatchdogDevice): void {
    this.#device = device;
    this.#isStale = true;
  }

  setWord(word: WatchdogWord): void {
    this.#word = word;
    this.#isStale = true;
  }

  /** This machine is about to be reset: it fences nobody. */
  get isDoomed(): boolean {
    return this.#doomed || this.#word?.doomed === true;
  }

  /** Somebody wants this machine reset, and nothing can change that any more. */
  doom(): void {
    this.#doomed = this.isUsed;
    this.#isStale = true;
  }

  answered(requestId: string, outcome: ChangeOutcome, nowMs: number): void {
    if (requestId !== this.#asked?.id) return;
    const { promise } = this.#asked;
    if (outcome.outcome === "done") this.#promised = promise;
    // Perhaps it is in, and then the others count on it.
    else if (outcome.outcome === "unknown" && promise !== undefined)
      this.#doubted = { promise, view: this.#standing?.view.id.number ?? 0 };
    this.#asked = undefined;
    this.#isStale = true;
    if (outcome.outcome !== "done") this.#pauseUntilMs = nowMs + ASK_AGAIN_MS;
  }

  /** The promise is taken back, because something goes on running here when this node has left. */
  retreat(): void {
    this.#isStale ||= !this.#retreats;
    this.#retreats = true;
  }

  deadlineMs(nowMs: number): number | undefined {
    const nextMs = earliest(this.#pauseUntilMs, this.#armAgainMs);
    return this.isUsed && nextMs !== undefined ? Math.max(nowMs, nextMs) : undefined;
  }

  /** Everything that follows from what has changed. */
  settle(nowMs: number): OwnWatchdogEffect[] {
    const isDue = (atMs: number | undefined) => atMs !== undefined && atMs <= nowMs;
    if (!this.isUsed || !(this.#isStale || isDue(this.#pauseUntilMs) || isDue(this.#armAgainMs))) return [];
    this.#isStale = false;
    if (isDue(this.#pauseUntilMs)) this.#pauseUntilMs = undefined;
    if (isDue(this.#armAgainMs)) this.#armAgain();
    const effects: OwnWatchdogEffect[] = [];
    const withdraws = this.#retreats || this.#stranded.includes(this.#config.self);
    const isFit = this.#use !== undefined && this.problem === undefined && !withdraws;
    this.#tell(effects);
    if (this.#hasFailed) this.#armAgainMs ??= nowMs + ARM_AGAIN_MS;
    const order = this.#order(isFit);
    if (order !== undefined) effects.push(order);
    // Before it is known whether the device works, an earlier promise stands.
    if (isFit && this.#device === undefined) return effects;
    const request = this.#promise(isFit ? this.#use : undefined);
    if (request !== undefined) effects.push({ type: "change", request });
    return effects;
  }

  get #hasFailed(): boolean {
    return this.#device !== undefined && "problem" in this.#device;
  }

  /** Somebody may have loaded the driver. */
  #armAgain(): void {
    this.#armAgainMs = undefined;
    if (!this.#hasFailed) return;
    this.#device = undefined;
    this.#terms = undefined;
  }

  #order(isFit: boolean): WatchdogOrder | undefined {
    if (this.#hasFailed) return undefined;
    if (!isFit && !this.binds && !this.#doomed) {
      if (this.#terms === undefined) return undefined;
      this.#terms = undefined;
      return { type: "watchdog", timeoutMs: 0 };
    }
    const all = [this.#use, ...this.#promises].filter((one) => one !== undefined);
    if (all.length === 0) return undefined;
    const totalMs = Math.min(...all.map((one) => one.totalMs));
    const next = this.#termsFor(totalMs, isFit);
    if (this.#terms !== undefined && sameTerms(this.#terms, next)) return undefined;
    this.#terms = next;
    this.#lastNumber = next.number;
    this.#armedForMs = totalMs;
    return { type: "watchdog", terms: next, timeoutMs: deviceTimeoutMs(totalMs) };
  }

  #termsFor(totalMs: number, isFit: boolean): WatchdogTerms {
    const standing = this.#standing;
    const disk = this.#use?.disk;
    const promises = this.#promises;
    // Before it has promised anything it must not be reset, and tries whether the others vouch for it.
    const isBusy = this.binds ? this.#acts || !this.#isQuiet : isFit && this.#acts && this.#word?.held === true;
    return {
      number: this.#lastNumber + 1,
      totalMs,
      ...(standing?.established === true && standing.quorate ? { view: standing.view.id } : {}),
      rivals: this.#rivals(),
      idle: !isBusy,
      ...given({ disk }),
      // Who writes to another disk, or to none, counts on something else.
      usesDisk: disk !== undefined && promises.length > 0 && promises.every((promise) => promise.disk === disk),
      doomed: this.#doomed,
    };
  }

  #rivals(): Rivals {
    const { self, quorum } = this.#config;
    const standing = isBugInjected(this.#config, "watchdog-ignores-backend-quorum") ? undefined : this.#standing;
    return rivalsOf(effectiveQuorum(quorum(this.#cib), standing?.view), self, standing);
  }

  /** Asks for what the promise should be; for more only when the pulse keeps it already. */
  #promise(use: WatchdogUse | undefined): ChangeRequest | undefined {
    if (!this.#acts || this.#asked !== undefined || this.#pauseUntilMs !== undefined) return undefined;
    const promise = use && { totalMs: use.totalMs, ...given({ disk: use.disk }) };
    const isRead = promise?.disk === undefined || this.#word?.readsSlot === true;
    const isKept = this.#isHeld && isRead && this.#terms?.idle === false;
    if (isSamePromise(promise, this.#promised) || (promise !== undefined && !isKept)) return undefined;
    const { self, name, runId } = this.#config;
    const edits = promiseEdits(this.#cib, `${self}`, promise);
    if (edits.length === 0) return undefined;
    this.#count += 1;
    const id = `${runId}${OWN_REQUEST}${this.#count}`;
    this.#asked = { id, promise };
    const why = promise === undefined ? "its watchdog fences it no more" : "its watchdog is armed";
    return { id, edits, who: name, why };
  }

  #tell(effects: OwnWatchdogEffect[]): void {
    const text = this.problem ?? "";
    if (text === this.#told) return;
    this.#told = text;
    const { name } = this.#config;
    const event =
      text === ""
        ? ({ code: "watchdog-usable", text: `The watchdog of ${name} can fence it.`, severity: "info" } as const)
        : ({
            code: "watchdog-unusable",
            text: this.problemText,
            severity: "warning",
          } as const);
    effects.push({ type: "event", event: { kind: "fence", node: name, ...event } });
  }
}

function sameTerms(one: WatchdogTerms, other: WatchdogTerms): boolean {
  return JSON.stringify({ ...one, number: 0 }) === JSON.stringify({ ...other, number: 0 });
}
