// Lays a transition graph out in time, as the coordinator would execute it: each action after its inputs, and a limited
// number at once.

import type { GraphAction, Synapse, TransitionGraph } from "../../services/transition.ts";
import type { Step } from "./types.ts";

/** An executed action with its times. */
export interface Timed {
  /** Absent for the first step, the detection of the loss. */
  readonly action?: GraphAction;
  /** Absent for what takes no time worth recording, such as a pseudo-action. */
  readonly step?: Step | undefined;
  readonly beginMs: number;
  readonly endMs: number;
  /** The action whose end let this one begin. */
  readonly after?: Timed;
  /** It, or something that it waits for, has no recorded duration. */
  readonly isLowerBound: boolean;
}

export interface Execution {
  /** Nothing begins before the end of this. */
  readonly origin: Timed;
  /** How many operations may run at once. */
  readonly limit: number;
  readonly canRun: (action: GraphAction) => boolean;
  readonly stepOf: (action: GraphAction) => Omit<Step, "beginMs"> | undefined;
}

interface Waiting {
  readonly synapse: Synapse;
  /** The step of the action, without its start time. */
  readonly part: ReturnType<Execution["stepOf"]>;
  readonly followers: Waiting[];
  inputsLeft: number;
  after: Timed;
  isLowerBound: boolean;
}

/**
 * Returns the actions with their times, each after its inputs. Leaves out what cannot run, and all that waits for it.
 */
export function layOut(graph: TransitionGraph, { origin, limit, canRun, stepOf }: Execution): Timed[] {
  // Only operations compete for slots, so the others need no sorting. There can be thousands of probes.
  const [ready, competing]: [Waiting[], Waiting[]] = [link(graph, origin, stepOf), []];
  /** The last operation of each concurrent slot. */
  const slots: Timed[] = [];
  const done: Timed[] = [];

  while (ready.length + competing.length > 0) {
    const arrived = ready.pop();
    if (arrived?.part?.resource !== undefined) {
      competing.push(arrived);
      continue;
    }

    const next = arrived ?? takeEarliest(competing, ({ after }) => after.endMs);
    const {
      synapse: { action },
      part,
    } = next;
    if (!canRun(action)) continue;

    // An action that was taken from `competing` is an operation. If all slots are in use, it waits for the first to
    // end.
    const needsSlot = arrived === undefined;
    const previous = needsSlot && slots.length >= limit ? takeEarliest(slots, ({ endMs }) => endMs) : origin;
    const after = previous.endMs > next.after.endMs ? previous : next.after;
    const beginMs = after.endMs;
    const endMs = beginMs + (part?.durationMs ?? 0);
    const isLowerBound = next.isLowerBound || part?.source === "none";
    const timed = { action, step: part && { ...part, beginMs }, beginMs, endMs, after, isLowerBound };
    if (needsSlot) slots.push(timed);
    done.push(timed);

    for (const follower of next.followers) {
      // On a tie the later input wins, so that steps without a recorded duration stay in the chain.
      if (endMs >= follower.after.endMs) follower.after = timed;
      follower.isLowerBound ||= isLowerBound;
      follower.inputsLeft -= 1;
      if (follower.inputsLeft === 0) ready.push(follower);
    }
  }

  return done;
}

/** Links each action to those that wait for it, and returns the actions without inputs. */
function link({ synapses }: TransitionGraph, origin: Timed, stepOf: Execution["stepOf"]): Waiting[] {
  const { isLowerBound } = origin;
  const all = synapses.map(
    (synapse): Waiting => ({
      synapse,
      part: stepOf(synapse.action),
      followers: [],
      inputsLeft: synapse.inputs.length,
      after: origin,
      isLowerBound,
    }),
  );
  const byId = new Map(all.map((waiting) => [waiting.synapse.action.id, waiting]));
  for (const waiting of all) for (const input of waiting.synapse.inputs) byId.get(input)?.followers.push(waiting);
  return all.filter(({ inputsLeft }) => inputsLeft === 0).reverse();
}

/** `items` must not be empty. */
function takeEarliest<Item>(items: Item[], timeOf: (item: Item) => number): Item {
  const earliest = items.reduce((best, item) => (timeOf(item) < timeOf(best) ? item : best));
  items.splice(items.indexOf(earliest), 1);
  return earliest;
}

/** The steps that lead to this action, in order. */
export function chainTo(last: Timed): Step[] {
  const steps: Step[] = [];
  for (let at: Timed | undefined = last; at !== undefined; at = at.after) if (at.step) steps.push(at.step);
  return steps.reverse();
}
