// Keeps the replay (replay.ts) of the availability record's marks up to date. A node asks for it after every change,
// and replaying a full record each time would leave megabytes of garbage. So the replay continues where it was, unless
// a new mark alters the past.

import type { Mark } from "../../../model/records/availability/marks.ts";
import type { AvailabilityRecord, RecordedFault } from "../../../model/records/availability/record.ts";
import { ITEMS_PER_STEP, runToCompletion, type Steps } from "../../../model/steps.ts";
import type { MarkSet } from "./mark-set.ts";
import { isAboutPartitions, withoutOverruledLosses } from "./partitions.ts";
import { Replay } from "./replay.ts";

interface Progress {
  readonly replay: Replay;
  /** The sorted marks of the set. The replay has been given the first `count` of them, which end with `last`. */
  readonly marks: readonly Mark[];
  readonly count: number;
  readonly last: Mark | undefined;
  /** The given marks that the replay has yet to read. */
  readonly unread: Mark[];
  /** Set once the record is requested. The replay cannot continue then, because the record shares its objects. */
  isSealed?: true;
  record?: AvailabilityRecord;
}

/**
 * The nodes that last ran before `startedEpochMs`, and went down unseen since the cluster last worked, as in a power
 * cut. No view has lost them, so only the record shows the loss. It is still reported after starts that never formed a
 * cluster. `marks`: oldest first.
 */
function unseenLosses(faults: readonly RecordedFault[], marks: readonly Mark[], startedEpochMs: number): string[] {
  const restarts = faults.filter((fault) => fault.kind === "node-restarted" && fault.earliestEpochMs <= startedEpochMs);
  if (restarts.length === 0) return [];

  const worked = marks.findLast(
    ({ kind, epochMs }) => (kind === "up" || kind === "joined") && epochMs < startedEpochMs,
  );
  // After a fast reboot, the restart is on record before the loss that the other nodes have seen.
  const wasSeen = ({ node, earliestEpochMs }: RecordedFault): boolean =>
    marks.some((mark) => mark.kind === "lost" && mark.node === node && mark.epochMs > earliestEpochMs);

  const unseen = restarts.filter((fault) => fault.epochMs > (worked?.epochMs ?? 0) && !wasSeen(fault));
  return [...new Set(unseen.flatMap(({ node }) => node ?? []))];
}

export class Replayer {
  readonly #set: MarkSet;
  #progress: Progress | undefined;

  constructor(set: MarkSet) {
    this.#set = set;
  }

  /** The outages and incidents so far. Later marks do not change the returned object. */
  get record(): AvailabilityRecord {
    return runToCompletion(this.readRecord());
  }

  /** Computes `record` in steps. Marks that arrive after the first step are not included. */
  *readRecord(): Steps<AvailabilityRecord> {
    const { sinceEpochMs = 0 } = this.#set.retained;
    const progress = this.#takeNewMarks();
    progress.isSealed = true;
    yield* readUnread(progress);

    const { outages, incidents } = progress.replay;
    progress.record ??= { sinceEpochMs, services: outages.services, incidents: [...incidents.values()] };
    return progress.record;
  }

  /** The keys of the instances that serve. */
  get servingInstances(): ReadonlySet<string> {
    return this.#catchUp().replay.outages.servingInstances;
  }

  /** The services whose unplanned outage lasts. */
  get failedServices(): string[] {
    return this.#catchUp().replay.outages.failedServices;
  }

  serves(resource: string, node: string): boolean {
    return this.#catchUp().replay.outages.serves(resource, node);
  }

  /** When the node was last counted as lost. */
  lostEpochMs(node: string): number {
    return this.#catchUp().replay.absences.get(node)?.noticedEpochMs ?? 0;
  }

  /** The nodes that went down unseen before a node started at this time. */
  unseenLosses(startedEpochMs: number): string[] {
    const { replay, marks } = this.#catchUp();
    const faults = [...replay.incidents.values()].flatMap((incident) => incident.faults);
    return unseenLosses(faults, marks, startedEpochMs);
  }

  /** Whether the replay has read all marks. If not, the next query may replay the whole record at once. */
  get isCurrent(): boolean {
    const { marks, count, unread } = this.#progress ?? {};
    return marks === this.#set.sorted && count === marks.length && unread?.length === 0;
  }

  /** Reads the marks that the set has now. Queries and new marks may come between the steps. */
  *readAhead(): Steps<void> {
    yield* readUnread(this.#takeNewMarks());
  }

  #catchUp(): Progress {
    const progress = this.#takeNewMarks();
    runToCompletion(readUnread(progress));
    return progress;
  }

  #takeNewMarks(): Progress {
    const marks = this.#set.sorted;
    const previous = this.#progress;
    if (previous?.marks === marks && previous.count === marks.length) return previous;

    const continues = previous !== undefined && canContinue(previous, marks);
    const { replay, unread } = continues ? previous : { replay: new Replay(), unread: withoutOverruledLosses(marks) };
    if (continues) for (const mark of marks.slice(previous.count)) unread.push(mark);

    this.#progress = { replay, unread, marks, count: marks.length, last: marks.at(-1) };
    return this.#progress;
  }
}

function* readUnread({ replay, unread }: Progress): Steps<void> {
  while (unread.length > 0) {
    for (const mark of unread.splice(0, ITEMS_PER_STEP)) replay.read(mark);
    yield;
  }
}

/**
 * Whether the replay can go on with the new marks. They must all follow the old ones, and none may be about the loss or
 * return of a node, because that can overrule an earlier loss (partitions.ts).
 */
function canContinue(progress: Progress, marks: readonly Mark[]): boolean {
  const isAppended = progress.marks === marks && marks[progress.count - 1] === progress.last;
  return isAppended && !progress.isSealed && !marks.slice(progress.count).some(isAboutPartitions);
}
