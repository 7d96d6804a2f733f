// Feeds the watchdog of this machine for as long as that harms nobody. Unfed, it resets the machine.
//
// Where no fence device is, the others count a lost node as off after a time in which its watchdog must have reset it. So each node has to know that
// nobody has given it up. It asks the members of its view again and again whether they still stand in it, and an answer counts from the moment of
// the question, however long it was on its way. Once those who have not answered within the lease could have a quorum without this node, the
// watchdog is fed only if nothing runs here.
//
// With a shared disk, others write into this node's slot that it is to be reset. Then it is enough to have found nothing there within the lease.

import { earliest } from "../machine.ts";
import type { Vouch, VouchRequest } from "../membership/datagram.ts";
import { compareViewIds, type Incarnation, type NodeId, type View, type ViewId } from "../membership/view.ts";
import { isBugInjected, type Plantable } from "../planted-fault.ts";
import { leaseMs, type SlotReading, type WatchdogTerms, type WatchdogWord } from "./terms.ts";

/** The device is fed so many times within its timeout, and the others are asked so many times within a lease. */
const FEEDINGS = 4;
const QUESTIONS = 8;

export type KeeperEffect =
  | { readonly type: "tell"; readonly to: NodeId; readonly datagram: VouchRequest | Vouch }
  /** Feed the device, now. */
  | { readonly type: "feed" }
  | ({ readonly type: "watchdog" } & WatchdogWord);

/** What the pulse knows at the moment. */
export interface Surroundings {
  readonly view: View;
  /** This node does not know whether its view still stands, or has fallen silent: it vouches for nobody. */
  readonly mute: boolean;
}

interface KeeperConfig extends Plantable {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/** Decides whether the watchdog is fed. Does nothing before it has terms. */
export class Keeper {
  readonly #self: KeeperConfig;
  #terms: WatchdogTerms | undefined;
  #timeoutMs = 0;
  /** When each of the others was asked what it has answered last. */
  readonly #vouchedMs = new Map<NodeId, number>();
  /** When the others together could last not have a quorum. */
  #unrivalledMs = Number.NEGATIVE_INFINITY;
  /** When the last reading of the slot began that has found nothing. */
  #slotMs = Number.NEGATIVE_INFINITY;
  #doomed = false;
  #askMs = 0;
  #feedMs = 0;
  #told: WatchdogWord | undefined;

  constructor(self: KeeperConfig) {
    this.#self = self;
  }

  /** The device is armed, and resets the machine `timeoutMs` after it was fed last. */
  setTerms(terms: WatchdogTerms, timeoutMs: number, nowMs: number): void {
    if (this.#terms === undefined) this.#feedMs = nowMs;
    if (!sameView(terms.view, this.#terms?.view)) this.#askMs = nowMs;
    if (terms.disk !== this.#terms?.disk) this.#slotMs = Number.NEGATIVE_INFINITY;
    this.#terms = terms;
    this.#timeoutMs = timeoutMs;
    this.#doomed ||= terms.doomed;
  }

  readSlot({ beganMs, isDoomed }: SlotReading): void {
    this.#doomed ||= isDoomed;
    if (!isDoomed) this.#slotMs = Math.max(this.#slotMs, beganMs);
  }

  deadlineMs(): number | undefined {
    return this.#terms === undefined ? undefined : earliest(this.#askMs, this.#feedMs);
  }

  receive(from: NodeId, datagram: VouchRequest | Vouch, { view, mute }: Surroundings, nowMs: number): KeeperEffect[] {
    if (!sameView(datagram.view, view.id)) return [];
    if (datagram.type === "vouch") {
      const isOurs = datagram.to === this.#self.incarnation && sameView(datagram.view, this.#terms?.view);
      if (isOurs && datagram.askedMs <= nowMs)
        this.#vouchedMs.set(from, Math.max(datagram.askedMs, this.#vouchedMs.get(from) ?? 0));
      return [];
    }
    const { incarnation: to, askedMs } = datagram;
    if (mute || !view.members.some(({ id, incarnation }) => id === from && incarnation === to)) return [];
    const { incarnation } = this.#self;
    return [{ type: "tell", to: from, datagram: { type: "vouch", incarnation, to, view: view.id, askedMs } }];
  }

  /** Everything that is due. */
  step({ view, mute }: Surroundings, nowMs: number): KeeperEffect[] {
    const terms = this.#terms;
    if (terms === undefined) return [];
    const effects: KeeperEffect[] = [];
    const acts = sameView(view.id, terms.view);
    if (acts && !mute && couldNotGoOn(terms, terms.rivals.votes)) this.#unrivalledMs = nowMs;
    if (nowMs >= this.#askMs) {
      this.#askMs = nowMs + leaseMs(terms.totalMs, this.#timeoutMs) / QUESTIONS;
      if (acts && !mute) effects.push(...this.#questions(view, nowMs));
    }
    const held = this.#isHeld(terms, nowMs);
    if (nowMs >= this.#feedMs) {
      this.#feedMs = nowMs + this.#timeoutMs / FEEDINGS;
      const isHarmless = held || terms.idle || isBugInjected(this.#self, "watchdog-always-fed");
      if (isHarmless && !this.#doomed) effects.push({ type: "feed" });
    }
    const told = this.#told;
    const word = { number: terms.number, held, doomed: this.#doomed, readsSlot: Number.isFinite(this.#slotMs) };
    const isNews = told?.number !== word.number || told.held !== held || told.doomed !== word.doomed;
    if (isNews || told.readsSlot !== word.readsSlot) {
      this.#told = word;
      effects.push({ type: "watchdog", ...this.#told });
    }
    return effects;
  }

  #questions(view: View, nowMs: number): KeeperEffect[] {
    const { id: self, incarnation } = this.#self;
    const datagram: VouchRequest = { type: "vouch-request", incarnation, view: view.id, askedMs: Math.floor(nowMs) };
    const others = view.members.filter(({ id }) => id !== self);
    return others.map(({ id }) => ({ type: "tell", to: id, datagram }));
  }

  /** Those who have been silent for longest come first: as soon as they could have a quorum, the last of them decides. */
  #isHeld(terms: WatchdogTerms, nowMs: number): boolean {
    if (terms.usesDisk && nowMs < this.#slotMs + leaseMs(terms.totalMs, this.#timeoutMs)) return true;
    const since = ({ id }: { readonly id: NodeId }) => this.#vouchedMs.get(id) ?? Number.NEGATIVE_INFINITY;
    const silent = terms.rivals.votes.filter((node) => nowMs >= since(node) + leaseMs(terms.totalMs, this.#timeoutMs));
    if (!couldNotGoOn(terms, silent)) return false;
    return silent.length < terms.rivals.votes.length || this.#isUnrivalled(terms, nowMs);
  }

  #isUnrivalled(terms: WatchdogTerms, nowMs: number): boolean {
    return nowMs < this.#unrivalledMs + leaseMs(terms.totalMs, this.#timeoutMs);
  }
}

function sameView(a: ViewId | undefined, b: ViewId | undefined): boolean {
  return a === undefined || b === undefined ? a === b : compareViewIds(a, b) === 0;
}

/** These nodes together have no quorum. */
function couldNotGoOn({ rivals }: WatchdogTerms, nodes: WatchdogTerms["rivals"]["votes"]): boolean {
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0);
  if (votes * 2 !== rivals.all) return votes * 2 < rivals.all;
  return rivals.half === "none" || (rivals.half !== "any" && !nodes.some(({ id }) => id === rivals.half));
}
