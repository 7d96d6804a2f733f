// Keeps the replay of a set of marks up to date. A node asks for it after every change, and replaying a full record
// each time would leave megabytes of garbage. So the replay continues where it was, unless a new mark alters the past.

import type { MarkSet } from "./mark-set.ts";
import type { Mark } from "./marks.ts";
import { isAboutPartitions, withoutOverruledLosses } from "./partitions.ts";
import type { AvailabilityRecord } from "./record.ts";
import { Replay } from "./replay.ts";

interface Progress {
  readonly replay: Replay;
  /** The list of the set, of which the replay has read `count` marks, up to `last`. */
  readonly marks: readonly Mark[];
  readonly count: number;
  readonly last: Mark | undefined;
  /** Shares its objects with the replay, which therefore cannot continue. */
  record?: AvailabilityRecord;
}

export class Replayer {
  readonly #set: MarkSet;
  #progress: Progress | undefined;

  constructor(set: MarkSet) {
    this.#set = set;
  }

  /** Later marks do not change the result. */
  get record(): AvailabilityRecord {
    const { sinceEpochMs = 0 } = this.#set.retained;
    const progress = this.#catchUp();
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

  #catchUp(): Progress {
    const marks = this.#set.sorted;
    const previous = this.#progress;
    if (previous?.marks === marks && previous.count === marks.length) return previous;

    const continues = previous !== undefined && canContinue(previous, marks);
    const replay = continues ? previous.replay : new Replay();
    for (const mark of continues ? marks.slice(previous.count) : withoutOverruledLosses(marks)) replay.read(mark);

    this.#progress = { replay, marks, count: marks.length, last: marks.at(-1) };
    return this.#progress;
  }
}

function canContinue(progress: Progress, marks: readonly Mark[]): boolean {
  const isAppended = progress.marks === marks && marks[progress.count - 1] === progress.last;
  return isAppended && progress.record === undefined && !marks.slice(progress.count).some(isAboutPartitions);
}
