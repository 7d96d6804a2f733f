// Enters the degradations and the stray copies of a member, and of the remote nodes that it owns, in the list of
// problems. The member sends their alerts itself, like those about its operations.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { reportedCopiesIn } from "../../../model/records/preflight/sightings.ts";
import { OWNER, remoteStates } from "../../remote/node-state.ts";
import { type Degradation, degradationsIn, type Monitored, monitoredIn } from "../degradations.ts";
import type { PlannedWork } from "../planned-work.ts";
import { BLANK, type ProblemEntry, type ProblemList } from "./list.ts";
import { INHERITED_CLEAR_MS, type Instant } from "./pages.ts";

/**
 * How long an instance must keep running without a degraded report to count as recovered. A report is also removed when
 * its instance fails or stops, and that removal reaches the CIB a moment before the result of the operation.
 */
export const RECOVERY_DELAY_MS = 2_000;
/** How often to check whether planned work still explains a degradation. */
const RECHECK_MS = 1_000;

interface Change {
  readonly node: string;
  readonly resource: string;
  /** Undefined if the problem has ended. */
  readonly reason: string | undefined;
}

export interface HealthChange extends Change, Monitored {
  readonly kind: "degradation";
  readonly isPlanned: boolean;
}

export interface StrayChange extends Change {
  readonly kind: "stray";
}

/** One node, with its open entries. */
interface Subject extends Instant {
  readonly cib: Element;
  readonly state: Element;
  readonly node: string;
  readonly open: readonly ProblemEntry[];
}

type Kind = (HealthChange | StrayChange)["kind"];

const facts = (kind: Kind, node: string, resource: string) => ({ ...BLANK, kind, key: `${node} ${resource}`, node });
const resourceOf = ({ key }: ProblemEntry): string => key.slice(key.lastIndexOf(" ") + 1);

export class InstanceProblems {
  readonly #self: NodeId;
  readonly #list: ProblemList;
  readonly #work: PlannedWork;
  /** When each open entry counts as gone, by kind and key. Infinite while its problem is present. */
  #goneMs = new Map<string, number>();
  #lastGoneMs: ReadonlyMap<string, number> = new Map();
  #last: { readonly cib: Element; readonly entries: readonly ProblemEntry[] } | undefined;
  #deadlineMs: number | undefined;

  constructor(self: NodeId, list: ProblemList, work: PlannedWork) {
    this.#self = self;
    this.#list = list;
    this.#work = work;
  }

  deadlineMs(): number | undefined {
    return this.#deadlineMs;
  }

  /** The changes to announce. */
  changes(cib: Element, moment: Moment, at: Instant): (HealthChange | StrayChange)[] {
    const isUnchanged = cib === this.#last?.cib && this.#list.entries === this.#last.entries;
    if (isUnchanged && at.nowMs < (this.#deadlineMs ?? Infinity)) return [];

    [this.#lastGoneMs, this.#goneMs, this.#deadlineMs] = [this.#goneMs, new Map(), undefined];
    const entries = groupBy(this.#list.open("degradation", "stray"), ({ node }) => node);
    const owned = remoteStates(cib).filter(({ attributes }) => attributes[OWNER]?.startsWith(`${this.#self}.`));
    const changes = [nodeState(cib, `${this.#self}`) ?? [], owned].flat().flatMap((state) => {
      const node = state.attributes["uname"] ?? "";
      const subject = { cib, state, node, open: entries.get(node) ?? [], ...at };
      return [...this.#strayChanges(subject), ...this.#healthChanges(subject, moment)];
    });
    this.#last = { cib, entries: this.#list.entries };
    return changes;
  }

  #strayChanges(subject: Subject): StrayChange[] {
    const { cib, state, node, open, epochMs } = subject;
    const known = new Map(open.filter(({ kind }) => kind === "stray").map((entry) => [resourceOf(entry), entry]));
    const changes: StrayChange[] = [];
    for (const { instance: resource, reason = "" } of reportedCopiesIn(cib, state)) {
      const entry = facts("stray", node, resource);
      this.#see(entry);
      if (known.delete(resource)) continue;

      this.#list.begin(entry, epochMs);
      changes.push({ kind: "stray", node, resource, reason });
    }

    for (const [resource, entry] of known)
      if (this.#endIfGone(entry, 0, subject)) changes.unshift({ kind: "stray", node, resource, reason: undefined });
    return changes;
  }

  /** The entry of an instance that stops or fails ends silently, because that has its own alert. */
  #healthChanges(subject: Subject, moment: Moment): HealthChange[] {
    const { cib, state, node, open, epochMs } = subject;
    const known = new Map(open.filter(({ kind }) => kind === "degradation").map((entry) => [resourceOf(entry), entry]));
    const changes: HealthChange[] = [];
    for (const degradation of degradationsIn(cib, state, moment)) {
      changes.push(...this.#enter(degradation, known.get(degradation.resource), subject));
      known.delete(degradation.resource);
    }

    for (const [resource, entry] of known) {
      const history = historyOf(state, resource);
      const monitored = history && monitoredIn(history);
      if (history !== undefined && monitored === undefined) this.#list.end(entry, epochMs);
      else if (this.#endIfGone(entry, RECOVERY_DELAY_MS, subject) && monitored !== undefined)
        changes.push({
          kind: "degradation",
          node,
          ...monitored,
          reason: undefined,
          isPlanned: entry.isPlanned === true,
        });
    }
    return changes;
  }

  /** A degradation is announced again if planned work stops explaining it, or if the service becomes unavailable. */
  #enter(found: Degradation, last: ProblemEntry | undefined, { node, nowMs, epochMs }: Subject): HealthChange[] {
    const { resource, promoted, intervalMs, reason, isUnavailable, mayBePlanned } = found;
    const isExpected = () =>
      isUnavailable
        ? this.#work.expectsOutage(resource, epochMs)
        : mayBePlanned && this.#work.expectsDegradation({ resource, promoted, node }, epochMs);
    // A degradation can only go from planned to unplanned, never back.
    const wasPlanned = last === undefined || last.isPlanned === true;
    const isPlanned = wasPlanned && isExpected();
    const level = isUnavailable ? 2 : 1;

    const entry = { ...facts("degradation", node, resource), level, ...(isPlanned && { isPlanned }) } as const;
    this.#see(entry);
    if (isPlanned) this.#deadlineMs = earliest(this.#deadlineMs, nowMs + RECHECK_MS);
    if (level !== last?.level || isPlanned !== wasPlanned)
      this.#list.begin(entry, last?.sinceEpochMs ?? epochMs, epochMs);

    const isNews = level > (last?.level ?? 0) || isPlanned !== wasPlanned;
    return isNews ? [{ kind: "degradation", node, resource, promoted, intervalMs, reason, isPlanned }] : [];
  }

  #see({ kind, key }: Pick<ProblemEntry, "kind" | "key">): void {
    this.#goneMs.set(`${kind} ${key}`, Infinity);
  }

  /**
   * Ends an entry whose problem has been absent for `clearMs`. It gets longer if this node has not seen the problem, or
   * the instance has not been probed, as after a restart or a cleanup.
   */
  #endIfGone(entry: ProblemEntry, clearMs: number, { state, nowMs, epochMs }: Subject): boolean {
    const id = `${entry.kind} ${entry.key}`;
    const lastMs = this.#lastGoneMs.get(id);
    const isSeenToEnd = lastMs === Infinity && historyOf(state, resourceOf(entry)) !== undefined;
    const goneMs = Math.min(lastMs ?? Infinity, nowMs + (isSeenToEnd ? clearMs : INHERITED_CLEAR_MS));
    if (goneMs <= nowMs) {
      this.#list.end(entry, epochMs);
      return true;
    }

    this.#goneMs.set(id, goneMs);
    this.#deadlineMs = earliest(this.#deadlineMs, goneMs);
    return false;
  }
}

function historyOf(state: Element, resource: string): Element | undefined {
  return historiesOf(state).find((history) => idOf(history) === resource);
}
