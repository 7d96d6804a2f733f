// Chooses the bans that can be lifted without interrupting anything. A trial is a plan for the CIB without some bans,
// which is never run.
//
// A ban is lifted only if the trial starts its resource on its node. Otherwise a failed retry could send a running
// group to the next node. The exception is a spare ban, whose resource runs elsewhere: lifting it gives a standby back.

import type { Element } from "../../../kernel/cib/element.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import { fenceActionOf } from "../fencing/fence-order.ts";
import type { Ban } from "./bans.ts";
import { Related } from "./related.ts";

/** The bans that these trials do not settle wait for the next search. */
const MAX_TRIALS = 16;

export const DISTURBING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to", "stonith"]);

export interface DueBan extends Ban {
  readonly isSpare: boolean;
}

export interface Choice {
  readonly retried: readonly DueBan[];
  readonly spare: readonly DueBan[];
}

export class RetryTrials {
  readonly #cib: Element;
  /** The actions of the transition that is running. They happen with or without a retry. */
  readonly #planned: readonly GraphAction[];
  /** The sets of bans to try, the most urgent first. */
  readonly #queue: (readonly DueBan[])[];
  #count = 0;

  constructor(due: readonly DueBan[], cib: Element, running: TransitionGraph | undefined) {
    this.#cib = cib;
    this.#planned = actionsOf(running);
    this.#queue = [due.filter(({ isSpare }) => !isSpare), due.filter(({ isSpare }) => isSpare)].filter(
      ({ length }) => length > 0,
    );
  }

  /** The bans that the next trial leaves out. Undefined if the search is over. */
  get next(): readonly DueBan[] | undefined {
    return this.#count < MAX_TRIALS ? this.#queue[0] : undefined;
  }

  /** Takes the trial for `next`. Returns those bans if all can be lifted, and otherwise queues smaller sets. */
  judge(trial: TransitionGraph): Choice | undefined {
    const bans = this.#queue.shift() ?? [];
    this.#count += 1;

    const actions = actionsOf(trial);
    const known = new Set(this.#planned.filter(interrupts).map(keyOf));
    if (actions.some((action) => interrupts(action) && !known.has(keyOf(action)))) {
      this.#queue.unshift(...this.#split(bans));
      return undefined;
    }

    const retried = bans.filter((ban) => this.#gainsStart(ban, actions));
    const spare = bans.filter((ban) => ban.isSpare && !retried.includes(ban));
    const useful = [...retried, ...spare];
    if (useful.length === bans.length) return { retried, spare };

    if (useful.length > 0) this.#queue.unshift(useful);
    return undefined;
  }

  /** Whether the trial starts the resource on the node, and not instead of a start that is planned elsewhere. */
  #gainsStart({ resource, node }: Ban, actions: readonly GraphAction[]): boolean {
    const isStart = ({ operation, primitive }: GraphAction) =>
      operation === "start" && baseId(primitive?.id ?? "") === baseId(resource);
    const starts = actions.filter(isStart);
    return starts.some((start) => start.node === node.name) && starts.length > this.#planned.filter(isStart).length;
  }

  /** Splits by the first criterion that tells the bans apart: their related resources, their node, their resource. */
  #split(bans: readonly DueBan[]): (readonly DueBan[])[] {
    if (bans.length === 1) return [];

    const related = new Related(this.#cib);
    const criteria: ((ban: Ban) => string)[] = [
      ({ resource }) => related.setOf(resource),
      ({ node }) => node.name,
      ({ resource }) => resource,
    ];
    return criteria.map((by) => [...groupBy(bans, by).values()]).find(({ length }) => length > 1) ?? [];
  }
}

function actionsOf(graph: TransitionGraph | undefined): GraphAction[] {
  return graph?.synapses.flatMap(({ action }) => (action.kind === "pseudo" ? [] : action)) ?? [];
}

/** Neither an unfencing nor the move of a fence device interrupts a service. */
function interrupts(action: GraphAction): boolean {
  if (action.operation === "stonith") return fenceActionOf(action) !== "on";
  return DISTURBING.has(action.operation) && action.primitive?.class !== "stonith";
}

function keyOf({ operation, primitive, node }: GraphAction): string {
  return `${operation} ${primitive?.id} ${node}`;
}
