// Chooses the next notice for one recipient. Nothing is queued: what is due follows from the list of problems, so a
// notice is never dropped, and a new coordinator continues where the last one has stopped.

import type { AlertFacts, Notice, NoticeFacts, ProblemNotice } from "../../../../sdk/mod.ts";
import { assert } from "../../../kernel/assert.ts";
import { given } from "../../../kernel/objects.ts";
import type { Sink } from "../sinks.ts";
import { CLUSTER_KEY } from "./findings.ts";
import { isOpen, type ProblemEntry, type ProblemList } from "./list.ts";

export const REMINDER_MS = 60_000;

/**
 * What this node may send. `quorum`: it coordinates a partition without quorum, which knows of nothing but that. A
 * quorate one may have ended the other pages.
 */
export type Scope = "nothing" | "quorum" | "all";

export interface NoticesDeps {
  readonly list: ProblemList;
  readonly scope: () => Scope;
  readonly epochMs: (nowMs: number) => number;
  readonly envelope: (sink: Sink, nowMs: number) => Omit<AlertFacts, "text">;
}

/** What the recipient gets. */
export interface Subscription {
  readonly sink: Sink;
  readonly takesProblems: boolean;
  readonly takesReminders: boolean;
}

/** A page, or the heartbeat. */
type Subject = ProblemEntry | undefined;

export class Notices {
  readonly #deps: NoticesDeps;
  #heartbeatSentMs = Number.NEGATIVE_INFINITY;
  /** When each open page was last confirmed, by key. */
  readonly #confirmedMs = new Map<string, number>();
  /** When each unconfirmed subject was last tried. The oldest goes first, so that a rejected one blocks no other. */
  readonly #triedMs = new Map<string | undefined, number>();

  constructor(deps: NoticesDeps) {
    this.#deps = deps;
  }

  /** When the next notice is due. Infinite if none is. */
  dueMs(subscription: Subscription): number {
    return Math.min(...this.#schedule(subscription).map(([, dueMs]) => dueMs));
  }

  next(subscription: Subscription, nowMs: number): Notice | undefined {
    const triedMs = (subject: Subject) => this.#triedMs.get(subject?.key) ?? Number.MIN_SAFE_INTEGER;
    const due = this.#schedule(subscription).filter(([, dueMs]) => dueMs <= nowMs);
    const [first] = due.sort(([one], [other]) => triedMs(one) - triedMs(other));
    if (first === undefined) return undefined;

    const [[page], { sink }] = [first, subscription];
    const { list, envelope, epochMs } = this.#deps;
    assert(list.siteId !== undefined, "the site has no id, although findings have been entered");
    const facts = { ...envelope(sink, nowMs), siteId: list.siteId };
    this.#triedMs.set(page?.key, nowMs);
    if (page === undefined)
      return { kind: "heartbeat", ...facts, intervalMs: sink.heartbeatMs, text: "The cluster is alive." };

    // The notice may arrive although its delivery fails, and must then be resolved.
    if (toldOf(page, sink) === undefined)
      list.update({ ...page, told: { ...page.told, [sink.id]: 0 } }, epochMs(nowMs));
    return noticeOf(page, sink, facts);
  }

  delivered(notice: Notice, sink: Sink, nowMs: number): void {
    const key = notice.kind === "problem" ? notice.key : undefined;
    const sentMs = this.#triedMs.get(key) ?? nowMs;
    this.#triedMs.delete(key);
    if (notice.kind === "heartbeat") this.#heartbeatSentMs = sentMs;
    else this.#confirm(notice, sink, nowMs);
  }

  #confirm({ key, state, severity, sinceEpochMs, isReminder }: ProblemNotice, { id }: Sink, nowMs: number): void {
    if (state === "open") this.#confirmedMs.set(key, nowMs);
    else this.#confirmedMs.delete(key);

    const { list, scope, epochMs } = this.#deps;
    const page = list.find("page", key);
    if (isReminder || scope() === "nothing" || page?.sinceEpochMs !== sinceEpochMs) return;

    const { [id]: _, ...others } = page.told ?? {};
    const level = severity === "critical" ? 2 : 1;
    list.update({ ...page, told: state === "open" ? { ...others, [id]: level } : others }, epochMs(nowMs));
  }

  /** Each subject with the time of its next notice. Changes come first. */
  #schedule({ sink, takesProblems, takesReminders }: Subscription): (readonly [Subject, number])[] {
    const scope = this.#deps.scope();
    const isInScope = ({ kind, key }: ProblemEntry) => kind === "page" && (scope === "all" || key === CLUSTER_KEY);
    const pages = takesProblems && scope !== "nothing" ? this.#deps.list.entries.filter(isInScope) : [];
    const isNews = (page: ProblemEntry) =>
      isOpen(page) ? (toldOf(page, sink) ?? 0) < page.level : toldOf(page, sink) !== undefined;

    const known = takesReminders && scope === "all" ? pages.filter((page) => isOpen(page) && !isNews(page)) : [];
    const beats = scope === "all" && sink.heartbeatMs > 0;
    return [
      ...pages.filter(isNews).map((page) => [page, 0] as const),
      ...(beats ? [[undefined, Math.max(0, this.#heartbeatSentMs + sink.heartbeatMs)] as const] : []),
      ...known.map((page) => [page, (this.#confirmedMs.get(page.key) ?? -REMINDER_MS) + REMINDER_MS] as const),
    ];
  }
}

function toldOf({ told = {} }: ProblemEntry, { id }: Sink): number | undefined {
  return Object.hasOwn(told, id) ? told[id] : undefined;
}

function noticeOf(page: ProblemEntry, sink: Sink, facts: Omit<NoticeFacts, "text">): ProblemNotice {
  const { key, code, title, text, sinceEpochMs, node, resource, command } = page;
  const severity = page.level === 2 ? "critical" : "warning";
  const about = given({ node, resource, command: isOpen(page) ? command : undefined });
  const common = { kind: "problem", ...facts, key, code, title, severity, sinceEpochMs, ...about } as const;
  // Each coordinator gives the same news the same id.
  const idOf = (news: string) => `${encodeURIComponent(key)}-${sinceEpochMs}-${news}-${sink.id}`;

  if (!isOpen(page)) return { ...common, deliveryId: idOf("resolved"), state: "resolved", text: `Resolved: ${title}` };
  if (toldOf(page, sink) === page.level) return { ...common, state: "open", isReminder: true, text };
  return { ...common, deliveryId: idOf(severity), state: "open", text };
}
