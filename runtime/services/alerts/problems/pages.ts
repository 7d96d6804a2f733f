// Decides which problems open a page, which are effects of another page, and when a page ends. It runs on the
// coordinator. docs/reference/alert-rules.md has the rules.

import { given } from "../../../kernel/objects.ts";
import { commandLine } from "../../../model/command-line.ts";
import { CLUSTER_KEY, type Findings, type KeyedProblem, matches, nodeKey } from "./findings.ts";
import { type EntryFacts, isOpen, type ProblemEntry, type ProblemList } from "./list.ts";

/** How long a problem must last to be announced. Each failover causes some for a moment. */
export const HOLD_MS = 30_000;
/** The same for a problem that planned work explains at first, as a reboot explains a missing node. */
export const SLOW_HOLD_MS = 15 * 60_000;
/** How long a problem must be gone. */
export const CLEAR_MS = 10_000;
/** The same for a problem that this coordinator has never seen. After a restart, monitors and checks must run first. */
export const INHERITED_CLEAR_MS = 60_000;
/** An effect begins this soon after its cause, and outlasts it by no more. */
export const EFFECT_MS = 5 * 60_000;

const MAX_NAMED_EFFECTS = 5;
const POWER_CUT = `All nodes were down, and have booted again. "${commandLine("incident")}" shows the outage.`;

export interface Instant {
  readonly nowMs: number;
  readonly epochMs: number;
}

/** A problem that is present, or not surely gone yet. */
interface Sighting {
  readonly sinceEpochMs: number;
  /** When it opens a page. Infinite while it is planned. */
  dueMs: number;
  criticalSinceMs: number | undefined;
  clearMs: number;
  /** When it counts as gone. */
  goneMs: number | undefined;
}

/** A node was lost. That opens a page even if the node is back before the hold time is over. */
export interface Loss extends Instant {
  readonly node: string;
  readonly text: string;
  /** Set if no node has seen it, because all were down: when the first came back. */
  readonly powerBackEpochMs: number | undefined;
}

export class Pages {
  readonly #list: ProblemList;
  readonly #sightings = new Map<string, Sighting>();
  /** For each page that only its effects keep open: until when. */
  readonly #lingering = new Map<string, number>();
  /** Every member notes them, because it may be the coordinator by the time that they are due. */
  #losses: readonly Loss[] = [];

  constructor(list: ProblemList) {
    this.#list = list;
  }

  /** The next time after `nowMs` at which findings can open or end a page. */
  nextMs(nowMs: number): number {
    const times = [...this.#sightings.values()].flatMap(({ dueMs, goneMs = dueMs }) => [dueMs, goneMs]);
    return Math.min(...times.filter((atMs) => atMs > nowMs));
  }

  /** Call when this node stops being the coordinator. */
  reset(): void {
    this.#sightings.clear();
    this.#lingering.clear();
  }

  noteLoss(loss: Loss): void {
    this.#losses = [...this.#losses.filter(({ nowMs }) => loss.nowMs - nowMs < EFFECT_MS), loss];
  }

  judge(findings: Findings, at: Instant): void {
    const found = new Map(findings.found.map((finding) => [finding.key, finding]));
    for (const finding of found.values()) this.#see(finding, at);
    this.#addLosses(found, findings, at);
    this.#miss(found, findings, at.nowMs);

    for (const page of this.#list.open("page")) this.#review(page, found, at);
    // A cause has fewer causes than its effects, and so comes first.
    const loose = this.#unpaged(found).sort((first, second) => first.causes.length - second.causes.length);
    for (const finding of loose) this.#openIfDue(finding, found, at);
  }

  #see({ key, level, urgency }: KeyedProblem, { nowMs, epochMs }: Instant): void {
    const last = this.#sightings.get(key);
    const dueMs = Math.min(last?.dueMs ?? Infinity, nowMs + (urgency === "slow" ? SLOW_HOLD_MS : HOLD_MS));
    this.#sightings.set(key, {
      sinceEpochMs: last?.sinceEpochMs ?? epochMs,
      dueMs: urgency === "planned" ? Infinity : dueMs,
      criticalSinceMs: level === 2 && urgency !== "planned" ? (last?.criticalSinceMs ?? nowMs) : undefined,
      clearMs: CLEAR_MS,
      goneMs: undefined,
    });
  }

  #addLosses(found: Map<string, KeyedProblem>, { inMaintenance, unexamined }: Findings, at: Instant): void {
    const isPending = (loss: Loss) =>
      at.nowMs - loss.nowMs < EFFECT_MS && !matches(inMaintenance, nodeKey(loss.node)) && !this.#isCovered(loss);
    this.#losses = this.#losses.filter(isPending);

    for (const loss of this.#losses) {
      const lost = findingOf(loss);
      if (matches(unexamined, nodeKey(loss.node))) continue;

      const finding: KeyedProblem = { ...(found.get(lost.key) ?? lost), urgency: "due" };
      found.set(finding.key, finding);
      this.#see(finding, loss);
    }
  }

  /** Whether a page has told of the loss. A node that returns late learns of a power cut whose page may have ended. */
  #isCovered(loss: Loss): boolean {
    const keys = [findingOf(loss).key, nodeKey(loss.node)];
    const sinceEpochMs = loss.powerBackEpochMs ?? loss.epochMs;
    return this.#list.entries.some(
      (page) =>
        page.kind === "page" &&
        (page.endedEpochMs ?? Infinity) >= sinceEpochMs &&
        keysOf(page).some((key) => keys.includes(key)),
    );
  }

  /** Forgets the problems that have been absent for long enough. One of a page must have been looked for. */
  #miss(found: ReadonlyMap<string, KeyedProblem>, { unexamined, silent }: Findings, nowMs: number): void {
    const unseen = new Set<string>();
    for (const page of this.#list.open("page")) {
      if (page.witnesses?.some((node) => silent.includes(node))) unseen.add(page.key);
      for (const key of keysOf(page)) {
        if (matches(unexamined, key)) unseen.add(key);
        if (!this.#sightings.has(key) && !(key === page.key && this.#lingering.has(key)))
          this.#sightings.set(key, inherited(page));
      }
    }

    for (const [key, sighting] of this.#sightings) {
      if (found.has(key)) continue;
      sighting.criticalSinceMs = undefined;
      sighting.goneMs = unseen.has(key) ? undefined : (sighting.goneMs ?? nowMs + sighting.clearMs);
      if (nowMs >= (sighting.goneMs ?? Infinity)) this.#sightings.delete(key);
    }
  }

  /** The findings that belong to no open page. */
  #unpaged(found: ReadonlyMap<string, KeyedProblem>): KeyedProblem[] {
    const paged = new Set(this.#list.open("page").flatMap(keysOf));
    return [...found.values()].filter(({ key }) => !paged.has(key));
  }

  #review(page: ProblemEntry, found: ReadonlyMap<string, KeyedProblem>, at: Instant): void {
    const isOver = !this.#sightings.has(page.key);
    if (!isOver) this.#lingering.delete(page.key);
    else if (!this.#lingering.has(page.key)) this.#lingering.set(page.key, at.nowMs + EFFECT_MS);

    const effects = this.#effectsOf(page, found, isOver || at.epochMs - page.sinceEpochMs < EFFECT_MS);
    if (isOver && (effects.size === 0 || at.nowMs >= (this.#lingering.get(page.key) ?? 0))) {
      this.#lingering.delete(page.key);
      this.#list.end(page, at.epochMs);
      return;
    }

    const hasLasted = (key: string) => at.nowMs - (this.#sightings.get(key)?.criticalSinceMs ?? Infinity) >= HOLD_MS;
    const level = [page.key, ...effects.keys()].some(hasLasted) ? 2 : page.level;
    const cause = found.get(page.key);
    const witnesses = [...new Set([...(page.witnesses ?? []), ...(cause?.witnesses ?? [])])];
    const present = cause && factsOf(cause, effects, found);
    // The all-clear repeats the title that was sent last.
    const title = level > page.level ? (present ?? page).title : page.title;
    const facts = { ...page, ...present, title, level, witnesses };
    const next = { ...facts, effects: Object.fromEntries(effects) };
    // The texts may quote a time, and so differ in each round.
    if (essenceOf(next) !== essenceOf(page)) this.#list.update(next, at.epochMs);
  }

  /**
   * The level of each effect of the page, by key. `takesMore`: new effects may still appear. After that, an effect that
   * becomes critical is a problem of its own.
   */
  #effectsOf(page: ProblemEntry, found: ReadonlyMap<string, KeyedProblem>, takesMore: boolean): Map<string, 1 | 2> {
    const effects = new Map<string, 1 | 2>();
    for (const [key, before] of Object.entries(page.effects ?? {})) {
      const level = found.get(key)?.level ?? before;
      if (this.#sightings.has(key) && (takesMore || level <= before)) effects.set(key, level);
    }
    for (const { key, level, causes } of takesMore ? this.#unpaged(found) : [])
      if (matches(causes, page.key)) effects.set(key, level);
    return effects;
  }

  #openIfDue(finding: KeyedProblem, found: ReadonlyMap<string, KeyedProblem>, { nowMs, epochMs }: Instant): void {
    const dueMsOf = ({ key }: KeyedProblem) => this.#sightings.get(key)?.dueMs ?? Infinity;
    if (dueMsOf(finding) > nowMs) return;

    const others = this.#unpaged(found).filter((other) => other !== finding);
    const isTaken = this.#list.open("page").some((page) => keysOf(page).includes(finding.key));
    // Its cause may have been seen a moment later.
    const isCause = (other: KeyedProblem) =>
      matches(finding.causes, other.key) && dueMsOf(other) < dueMsOf(finding) + HOLD_MS;
    if (isTaken || others.some((other) => isCause(other) && dueMsOf(other) > nowMs)) return;

    const explained = others.filter(({ causes }) => matches(causes, finding.key));
    const effects = new Map(explained.map(({ key, level }) => [key, level]));
    const isCritical = [finding, ...explained].some(({ level, urgency }) => level === 2 && urgency !== "planned");
    // A recipient that has not confirmed the last end may still have the page open.
    const last = this.#list.find("page", finding.key);
    const told = Object.fromEntries(Object.keys(last?.told ?? {}).map((id) => [id, 0] as const));
    const facts = { ...factsOf(finding, effects, found), effects: Object.fromEntries(effects), told };
    const sinceEpochMs = Math.max(this.#sightings.get(finding.key)?.sinceEpochMs ?? epochMs, endOf(last));
    this.#list.begin({ ...facts, level: isCritical ? 2 : 1 }, sinceEpochMs, epochMs);
  }
}

function keysOf({ key, effects = {} }: ProblemEntry): string[] {
  return [key, ...Object.keys(effects)];
}

function endOf(page: ProblemEntry | undefined): number {
  return page === undefined || isOpen(page) ? 0 : (page.endedEpochMs ?? 0);
}

function inherited({ sinceEpochMs }: ProblemEntry): Sighting {
  return { sinceEpochMs, dueMs: Infinity, criticalSinceMs: undefined, clearMs: INHERITED_CLEAR_MS, goneMs: undefined };
}

function essenceOf({ code, level, effects, witnesses }: EntryFacts): string {
  return JSON.stringify([code, level, effects, witnesses]);
}

function findingOf({ node, text, powerBackEpochMs }: Loss): KeyedProblem {
  const isPowerCut = powerBackEpochMs !== undefined;
  const common = { level: 1, text: isPowerCut ? POWER_CUT : text, witnesses: [], urgency: "due" } as const;
  if (isPowerCut)
    return { ...common, key: CLUSTER_KEY, code: "node-restarted", title: "The cluster has lost power", causes: [] };
  return {
    ...common,
    key: nodeKey(node),
    code: "node-offline",
    title: `${node} was lost`,
    node,
    causes: [CLUSTER_KEY],
  };
}

function factsOf(
  cause: KeyedProblem,
  effects: ReadonlyMap<string, 1 | 2>,
  found: ReadonlyMap<string, KeyedProblem>,
): EntryFacts {
  const { key, code, level, title, node, resource, command, witnesses } = cause;
  const present = [...effects.keys()].flatMap((effect) => found.get(effect) ?? []);
  const titles = [...new Set(present.sort((first, second) => second.level - first.level).map((one) => one.title))];
  const more = titles.length > MAX_NAMED_EFFECTS ? [`and ${titles.length - MAX_NAMED_EFFECTS} more`] : [];
  const also = titles.length === 0 ? "" : ` Also: ${[...titles.slice(0, MAX_NAMED_EFFECTS), ...more].join("; ")}.`;
  const about = given({ node, resource, command });
  return { kind: "page", key, code, level, title, text: cause.text + also, witnesses, ...about };
}
