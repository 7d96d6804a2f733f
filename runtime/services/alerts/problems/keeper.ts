// Keeps the list of problems current. The coordinator asks its host for findings and outages, and enters them. Every
// member passes changes on, and has them stored.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { runsServices } from "../../../kernel/quorum/unfenced.ts";
import { FEATURES } from "../../../kernel/release.ts";
import type { OutageQuery, OutagesFound, ServiceMessage } from "../../messages.ts";
import { type AlertEvent, outageAlerts, outageEnded } from "../events.ts";
import { Outages } from "../outage-tracker.ts";
import type { ProblemQuery, ProblemsFound } from "./findings.ts";
import { BLANK, type ProblemEntry, type ProblemList, type SaveProblems } from "./list.ts";
import type { Scope } from "./notices.ts";
import { type Instant, type Loss, Pages } from "./pages.ts";
import { type Assessed, enterFaults, enterRisks, type RiskChange } from "./risks.ts";

/** The interval of the queries for findings. Some problems show in no CIB, and some end with time. */
export const POLL_MS = 10_000;
/** The interval is at least this multiple of a query's duration, which grows with the cluster. */
const POLL_FACTOR = 10;
/** A query without a response is repeated after this time. */
const RETRY_MS = 60_000;
/** The first query in a view waits for the lists of the other members. */
const EXCHANGE_MS = 1_000;

export type KeeperEffect =
  | ProblemQuery
  | OutageQuery
  | SaveProblems
  | { readonly type: "send"; readonly to: NodeId; readonly message: ServiceMessage };

export interface KeeperDeps {
  readonly self: NodeId;
  readonly sender: string;
  /** Random. It becomes the id of the site if that has none. */
  readonly runId: string;
  readonly list: ProblemList;
  /** True if the local controller has no transition in progress. */
  readonly isIdle: () => boolean;
  readonly emit: (effect: KeeperEffect) => void;
  /** Sends an alert to the recipients with `failures-only`. An all-clear goes only to those with `outage-ends`. */
  readonly announce: (event: AlertEvent, isAllClear: boolean, nowMs: number) => void;
}

/** Which recipients exist. Nothing is searched for that nobody would be told of. */
export interface Audience {
  readonly takesNotices: boolean;
  readonly takesOutages: boolean;
  readonly has: (recipient: string) => boolean;
}

export class ProblemKeeper {
  readonly #deps: KeeperDeps;
  readonly #pages: Pages;
  readonly #outages: Outages;
  /** The last established one. */
  #standing: QuorumState | undefined;
  #isCoordinator = false;
  /** Findings have been entered in this view. */
  #isCurrent = false;
  #hasAssessed = false;
  #query = { id: 0, sentMs: 0 };
  #queryAtMs: number | undefined;

  constructor(deps: KeeperDeps) {
    this.#deps = deps;
    this.#pages = new Pages(deps.list);
    this.#outages = new Outages(deps.list);
  }

  get scope(): Scope {
    if (!this.#isCurrent) return "nothing";
    return runsServices(this.#standing) ? "all" : "quorum";
  }

  deadlineMs(): number | undefined {
    return earliest(this.#queryAtMs, this.#outages.deadlineMs());
  }

  standingChanged(standing: QuorumState): void {
    const before = this.#standing;
    const { established, coordinator, view } = standing;
    const isNewView = view.id.number !== before?.view.id.number || view.id.proposer !== before.view.id.proposer;
    this.#isCoordinator = established && coordinator === this.#deps.self;
    if (isNewView || runsServices(standing) !== runsServices(before)) {
      this.#isCurrent = false;
      this.#query = { ...this.#query, id: this.#query.id + 1 };
      this.#queryAtMs = undefined;
    }
    if (!established) return;

    this.#standing = standing;
    if (!this.#isCoordinator) this.#pages.reset();
    if (!this.#isCoordinator || !runsServices(standing)) this.#hasAssessed = false;
    if (isNewView) this.#share(this.#deps.list.entries);
  }

  noteLoss(loss: Loss): void {
    this.#pages.noteLoss(loss);
  }

  problemsFound(found: ProblemsFound, at: Instant): void {
    const { id, sentMs } = this.#query;
    if (found.id !== id || this.#queryAtMs === undefined) return;

    const { list, runId } = this.#deps;
    if (list.siteId === undefined) list.begin({ ...BLANK, kind: "site", key: runId }, at.epochMs);
    this.#pages.judge(found, at);
    this.#isCurrent = true;
    const nextMs = Math.min(at.nowMs + POLL_MS, this.#pages.nextMs(at.nowMs));
    this.#queryAtMs = Math.max(nextMs, at.nowMs + Math.min(POLL_FACTOR * (at.nowMs - sentMs), RETRY_MS));
  }

  outagesFound(found: OutagesFound, at: Instant): void {
    const { announce, sender } = this.#deps;
    for (const id of this.#outages.endCheck(found, at)) announce(outageEnded(id, sender), true, at.nowMs);
  }

  /**
   * Returns the change of the risk, if any. A new coordinator repeats the present risk, because the last one may have
   * lost its queue. Without quorum, the assessment says nothing about the cluster.
   */
  assessed(assessed: Assessed, epochMs: number): { change: RiskChange; isAllClear: boolean } | undefined {
    if (!this.#isCoordinator || !runsServices(this.#standing)) return undefined;

    const repeats = !this.#hasAssessed;
    this.#hasAssessed = true;
    enterFaults(assessed.faults, this.#deps.list, epochMs);
    return enterRisks(assessed, repeats, this.#deps.list, epochMs);
  }

  /** Sends the queries and the alerts that are due. */
  proceed(cib: Element | undefined, { takesNotices, takesOutages, has }: Audience, at: Instant): void {
    if (!takesNotices) this.#pages.reset();
    if (!takesNotices || !this.#isCoordinator) this.#queryAtMs = undefined;
    else this.#queryProblems(at.nowMs);

    const standing = this.#standing;
    const isResponsible = standing?.coordinator === this.#deps.self && runsServices(standing);
    if (cib === undefined || !isResponsible || !takesOutages) this.#outages.reset();
    else this.#queryOutages(cib, standing, at);

    // A page that nobody follows any more would reach the next new recipient as news.
    const { list } = this.#deps;
    for (const page of isResponsible && !takesNotices ? list.open("page") : [])
      if (!Object.keys(page.told ?? {}).some(has)) list.end({ ...page, told: {} }, at.epochMs);
  }

  /** Nobody else would end the entries about the instances of a node that has been removed. */
  forgetRemoved(isConfigured: (node: string) => boolean, epochMs: number): void {
    if (!this.#isCoordinator || !runsServices(this.#standing)) return;

    const { list } = this.#deps;
    for (const entry of list.open("degradation", "stray"))
      if (!isConfigured(entry.node ?? "")) list.end(entry, epochMs);
  }

  /** Call at the end of each step. */
  flush(): void {
    const { list, emit } = this.#deps;
    const changed = list.takeChanges();
    if (changed.length === 0) return;

    emit({ type: "save-problems", entries: list.entries });
    this.#share(this.#isCoordinator ? changed : changed.filter((entry) => list.isWrittenHere(entry)));
  }

  #queryProblems(nowMs: number): void {
    this.#queryAtMs ??= nowMs + EXCHANGE_MS;
    if (this.#queryAtMs > nowMs) return;

    this.#query = { id: this.#query.id + 1, sentMs: nowMs };
    this.#queryAtMs = nowMs + RETRY_MS;
    this.#deps.emit({ type: "find-problems", id: this.#query.id });
  }

  #queryOutages(cib: Element, standing: QuorumState, at: Instant): void {
    const { isIdle, emit, announce, sender } = this.#deps;
    if (this.#outages.beginCheck(cib, this.#isCoordinator && isIdle(), at.nowMs))
      emit({ type: "find-outages", cib, standing, epochMs: at.epochMs });
    for (const event of outageAlerts(this.#outages.due(at), sender)) announce(event, false, at.nowMs);
  }

  /** The coordinator sends to all members, and the others to the coordinator. */
  #share(entries: readonly ProblemEntry[]): void {
    const { self, emit } = this.#deps;
    if (entries.length === 0 || this.#standing === undefined) return;

    const { view, coordinator } = this.#standing;
    const peers = view.members.filter(({ id, featureLevel }) => id !== self && featureLevel >= FEATURES.problemList);
    for (const { id } of peers)
      if (coordinator === self || coordinator === id)
        emit({ type: "send", to: id, message: { type: "problem-entries", entries } });
  }
}
