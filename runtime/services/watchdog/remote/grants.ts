// Renews the watchdog leases of remote nodes. Two members grant leases, the coordinator and one other, so that no
// single failure ends a lease. Only the coordinator arms and disarms watchdogs, and records promises.

import { sanitizeMessage } from "../../../kernel/cib/content.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, QuorumState } from "../../../kernel/messages.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { type WatchdogUse, watchdogUse } from "../../../model/watchdog.ts";
import { isDown } from "../../controller/status/node-states.ts";
import type { UntimedEvent } from "../../node-events.ts";
import type { LinkEffect, LinkId, LinkInput, RemoteEndpoint } from "../../remote/contract.ts";
import { endpointInUse } from "../../remote/endpoint.ts";
import { isConnected, isUnseen, remoteState } from "../../remote/node-state.ts";
import { committedMark, hasOtherFencing, type MarkEffect } from "../marks.ts";
import { LeaseLinks } from "./lease-links.ts";
import { leaseEndpointsIn, recordEdits, recordedPromiseMs, watchFence } from "./records.ts";
import { type LeaseTerms, leaseTerms } from "./terms.ts";

/**
 * The minimum time between two changes of the recorded promises. It gathers the records of many nodes in one change,
 * and bounds the changes that a faulty daemon can cause.
 */
const CHANGE_INTERVAL_MS = 250;

export interface GrantsConfig {
  readonly self: NodeId;
  readonly name: string;
  readonly runId: string;
  readonly detectionTimeoutMs: number;
  nextLinkId(): LinkId;
}

export type GrantsEffect =
  | LinkEffect
  | MarkEffect
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "event"; readonly event: UntimedEvent };

export interface GrantsSituation {
  readonly cib: Element;
  readonly moment: Moment;
  readonly quorumState: QuorumState | undefined;
  /** The remote nodes whose services would outlast the quorum. */
  readonly stranded: readonly string[];
}

/** A member's wait for the watchdog of a node. */
interface Waiter {
  readonly member: NodeId;
  readonly callId: number;
  readonly viewNumber: number;
  readonly untilMs: number;
}

/** This member's undertaking to grant `node` no lease, while a member waits for that node's watchdog. */
interface Withholding extends Waiter {
  readonly node: string;
  readonly isFenced: (cib: Element) => boolean;
}

export class LeaseGrants {
  readonly #config: GrantsConfig;
  readonly #emit: (effect: GrantsEffect) => void;
  readonly #links: LeaseLinks;
  /** The withholdings, by waiting member and call, so that the end of one wait does not lift another. */
  readonly #withheld = new Map<string, Withholding>();
  readonly #problems = new Map<string, string>();
  /** The nodes whose last request is not answered yet. */
  readonly #asking = new Set<string>();
  /** The nodes whose recorded promise has to change. */
  readonly #unrecorded = new Set<string>();
  #situation: GrantsSituation;
  #use: WatchdogUse | undefined;
  #pendingChange: string | undefined;
  #changeAtMs = 0;
  #changeCount = 0;
  #mayGrant = false;

  constructor(config: GrantsConfig, situation: GrantsSituation, emit: (effect: GrantsEffect) => void) {
    this.#config = config;
    this.#situation = situation;
    this.#emit = emit;
    this.#links = new LeaseLinks({ nextLinkId: () => config.nextLinkId(), emit });
  }

  get deadlineMs(): number | undefined {
    const changeAtMs = this.#wantsChange ? this.#changeAtMs : undefined;
    return earliest(this.#links.deadlineMs, changeAtMs, ...[...this.#withheld.values()].map(({ untilMs }) => untilMs));
  }

  get problems(): string[] {
    return [...this.#problems.values()];
  }

  ownsLink(id: LinkId): boolean {
    return this.#links.owns(id);
  }

  update(situation: GrantsSituation): void {
    this.#situation = situation;
    const use = watchdogUse(situation.cib, situation.moment);
    this.#use = use?.objection === undefined ? use : undefined;

    for (const [key, withholding] of this.#withheld)
      if (withholding.isFenced(situation.cib) || isOutdated(withholding, situation)) this.#withheld.delete(key);
    this.#chooseLinks();
  }

  receive(input: LinkInput, nowMs: number): void {
    const node = this.#links.receive(input, nowMs);
    if (node !== undefined) this.#asking.add(node);
  }

  /**
   * Tells the node to reset, and stops granting it leases. That lasts until the node is recorded as fenced, or until
   * the wait has no time left or has ended with its view.
   */
  withhold(node: string, waiter: Waiter, nowMs: number): void {
    const isLinked = this.#links.requestOf(node) !== undefined;
    if (isLinked && waiter.untilMs > nowMs) this.#links.send(node, { type: "watchdog-reset" });

    const isFenced = watchFence(this.#situation.cib, node);
    this.#withheld.set(`${waiter.member} ${waiter.callId}`, { ...waiter, node, isFenced });
    this.#chooseLinks();
  }

  onResponse(requestId: string, { outcome }: ChangeOutcome): void {
    if (requestId !== this.#pendingChange) return;

    this.#pendingChange = undefined;
    if (outcome === "done") for (const node of this.#links.nodes) this.#asking.add(node);
  }

  /**
   * Answers the requests for leases, and records promises. `mayGrant` is true if no other partition can have given this
   * member up.
   */
  reconcile(mayGrant: boolean, nowMs: number): void {
    this.#mayGrant = mayGrant;
    const over = [...this.#withheld].filter(([, { untilMs }]) => untilMs <= nowMs);
    for (const [key] of over) this.#withheld.delete(key);
    if (over.length > 0) this.#chooseLinks();

    this.#links.wake(nowMs);
    if (!mayGrant) return;

    for (const node of this.#asking) this.#answer(node);
    this.#asking.clear();
    if (this.#wantsChange && this.#changeAtMs <= nowMs) this.#record(nowMs);
  }

  get #isCoordinator(): boolean {
    return this.#situation.quorumState?.coordinator === this.#config.self;
  }

  get #wantsChange(): boolean {
    return this.#mayGrant && this.#isCoordinator && this.#pendingChange === undefined && this.#unrecorded.size > 0;
  }

  /**
   * Opens a link to each remote node whose lease this member renews, and closes the others. While a view forms, the
   * existing links stay, to be ready afterwards.
   */
  #chooseLinks(): void {
    const { quorumState } = this.#situation;
    const isChosen =
      quorumState?.established === true && quorumState.primary && grantors(quorumState).includes(this.#config.self);
    const linked = new Set(quorumState?.established === true ? [] : this.#links.nodes);
    const withheld = new Set([...this.#withheld.values()].map(({ node }) => node));
    const wanted = this.#leasedNodes((node) => (isChosen || linked.has(node)) && !withheld.has(node));

    const endpoints = new Map(wanted.map((endpoint) => [endpoint.node, endpoint]));
    this.#links.keep(endpoints);
    for (const node of this.#problems.keys()) if (!endpoints.has(node)) this.#problems.delete(node);
  }

  /**
   * The remote nodes that need a lease: those that are armed or have a record of a promise, and, while watchdog fencing
   * is in use, those that are connected. A node that is known to be off needs none. After a restart of all members, no
   * node is known to be off.
   */
  #leasedNodes(isWanted: (node: string) => boolean): RemoteEndpoint[] {
    const { cib, moment } = this.#situation;
    const endpoints = leaseEndpointsIn(configurationAt(cib, moment));

    const leased = [...endpoints.values()].filter(({ node }) => {
      if (!isWanted(node)) return false;

      const state = remoteState(cib, node);
      if (state !== undefined && isDown(state) && !isUnseen(state)) return false;

      const isArmed = (this.#links.requestOf(node)?.orderedTimeoutMs ?? 0) > 0;
      return isArmed || (this.#use !== undefined && isConnected(state)) || recordedPromiseMs(cib, node) !== undefined;
    });
    return leased.map((endpoint) => endpointInUse(endpoint, cib));
  }

  #termsOf(node: string): (LeaseTerms & { readonly requestedMs: number; readonly isRecorded: boolean }) | undefined {
    const request = this.#links.requestOf(node);
    if (request === undefined) return undefined;

    const { cib, stranded } = this.#situation;
    const { detectionTimeoutMs } = this.#config;
    const recordMs = recordedPromiseMs(cib, node);
    const use = stranded.includes(node) ? undefined : this.#use;
    const terms = leaseTerms({ request, use, recordMs, detectionTimeoutMs });
    return { ...terms, requestedMs: request.requestedMs, isRecorded: terms.recordMs === recordMs };
  }

  #answer(node: string): void {
    const terms = this.#termsOf(node);
    if (terms === undefined) return;

    const { requestedMs, leaseMs, order, isRecorded } = terms;
    if (leaseMs > 0) this.#links.send(node, { type: "lease-grant", requestedMs, leaseMs });
    if (order?.type !== "watchdog-arm") this.#noteProblem(node, terms);
    if (!this.#isCoordinator) return;

    this.#mark(node, terms);
    if (!isRecorded) this.#unrecorded.add(node);
    else if (order !== undefined && this.#pendingChange === undefined) this.#links.send(node, order);
  }

  /**
   * Marks the node if nothing can fence it, or removes the mark. The mark stays as it is while the node arms its
   * watchdog.
   */
  #mark(node: string, { problem, recordMs = 0 }: LeaseTerms): void {
    if (problem === undefined && recordMs === 0 && this.#use !== undefined) return;

    const { cib, moment } = this.#situation;
    const loss = problem === undefined || hasOtherFencing(cib, node, moment) ? undefined : "watchdog";
    if (loss !== committedMark(cib, node)) this.#emit({ type: "mark", loss, remote: node });
  }

  #record(nowMs: number): void {
    const { name, runId } = this.#config;
    const edits = [...this.#unrecorded].flatMap((node) => {
      const terms = this.#termsOf(node);
      return terms?.isRecorded === false ? recordEdits(this.#situation.cib, node, terms.recordMs) : [];
    });
    this.#unrecorded.clear();
    if (edits.length === 0) return;

    this.#changeCount += 1;
    this.#changeAtMs = nowMs + CHANGE_INTERVAL_MS;
    this.#pendingChange = `${runId}:remote-watchdog:${this.#changeCount}`;
    const why = "the watchdog of a remote node is armed or disarmed";
    this.#emit({ type: "change", request: { id: this.#pendingChange, edits, who: name, why } });
  }

  #noteProblem(node: string, { problem, leaseMs }: LeaseTerms): void {
    const text = problem && sanitizeMessage(`${node} cannot be fenced by its watchdog. ${problem}`);
    const before = this.#problems.get(node);
    if (text === undefined) this.#problems.delete(node);
    else this.#problems.set(node, text);
    if (!this.#isCoordinator || (text === undefined) === (before === undefined)) return;

    const subject = { kind: "fence", node } as const;
    if (text !== undefined)
      this.#emit({ type: "event", event: { ...subject, code: "watchdog-unusable", text, severity: "warning" } });
    else if (leaseMs > 0) {
      const usable = `The watchdog of ${node} can fence it.`;
      this.#emit({ type: "event", event: { ...subject, code: "watchdog-usable", text: usable, severity: "info" } });
    }
  }
}

/**
 * True if a later primary view has ended the wait. A waiting member that is in that view starts over, and asks again.
 * One that is missing but not known to be down may still be waiting in the earlier view.
 */
function isOutdated({ member, viewNumber }: Waiter, { cib, quorumState }: GrantsSituation): boolean {
  if (quorumState?.established !== true || !quorumState.primary || quorumState.view.id.number <= viewNumber)
    return false;

  const state = nodeState(cib, `${member}`);
  return quorumState.view.members.some(({ id }) => id === member) || (state !== undefined && isDown(state));
}

/** The two members that grant leases. */
function grantors({ view, coordinator }: QuorumState): (NodeId | undefined)[] {
  const deputy = view.members.find(({ id }) => id !== coordinator);
  return [coordinator, deputy?.id];
}
