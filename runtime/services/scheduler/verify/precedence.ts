// What waits for what in a transition graph. Action ids are small integers, so the tables are arrays by id.

import type { Synapse } from "../../transition.ts";

/** A list of ids for each id, all in one array: a large graph has tens of thousands, most with one entry or none. */
interface Lists {
  /** The list of an id begins at `starts[id]`, and ends before `starts[id + 1]`. */
  readonly starts: Int32Array;
  readonly entries: Int32Array;
}

/** One of the two ends from which `precedes` searches. The queue holds the actions that it has reached. */
interface Side {
  readonly edges: Lists;
  readonly queue: Int32Array;
  /** What `#marks` has for the actions that this side has reached. */
  mark: number;
  next: number;
  end: number;
}

export class Reachability {
  /** The actions that can run, each after its inputs. */
  readonly runnable: readonly Synapse[];
  /** The actions that would wait forever: those in a cycle or with a missing input, and all that waits for them. */
  readonly stuck: readonly Synapse[];
  readonly #up: Side;
  readonly #down: Side;
  readonly #marks: Int32Array;
  #lastMark = 0;

  constructor(synapses: readonly Synapse[]) {
    const size = highestId(synapses) + 1;
    const inputs = inputLists(synapses, size);
    const followers = followerLists(synapses, size);
    this.#up = { edges: inputs, queue: new Int32Array(size), mark: 0, next: 0, end: 0 };
    this.#down = { edges: followers, queue: new Int32Array(size), mark: 0, next: 0, end: 0 };
    this.#marks = new Int32Array(size);

    this.runnable = inRunningOrder(synapses, followers, size);
    this.stuck = this.runnable.length === synapses.length ? [] : allBut(synapses, new Set(this.runnable));
  }

  inputsOf(id: number): Iterable<number> {
    return listOf(this.#up.edges, id);
  }

  followersOf(id: number): Iterable<number> {
    return listOf(this.#down.edges, id);
  }

  /**
   * True if `then` waits for `first`, directly or not. The search grows from the end with fewer edges, so it passes
   * wide barriers quickly.
   */
  precedes(first: number, then: number): boolean {
    const down = this.#begin(this.#down, first);
    const up = this.#begin(this.#up, then);
    while (down.next < down.end && up.next < up.end) {
      const meets = countAhead(down) <= countAhead(up) ? this.#advance(down, up) : this.#advance(up, down);
      if (meets) return true;
    }
    return false;
  }

  #begin(side: Side, id: number): Side {
    this.#lastMark += 1;
    this.#marks[id] = this.#lastMark;
    side.mark = this.#lastMark;
    side.queue[0] = id;
    side.next = 0;
    side.end = 1;
    return side;
  }

  /** Follows the edges of the side's next action. True if one leads to what the other side has reached. */
  #advance(side: Side, other: Side): boolean {
    const { starts, entries } = side.edges;
    const from = side.queue[side.next++] ?? 0;
    for (let position = starts[from] ?? 0; position < (starts[from + 1] ?? 0); position += 1) {
      const id = entries[position] ?? 0;
      if (this.#marks[id] === other.mark) return true;
      if (this.#marks[id] !== side.mark) side.queue[side.end++] = id;
      this.#marks[id] = side.mark;
    }
    return false;
  }
}

function allBut(synapses: readonly Synapse[], excepted: ReadonlySet<Synapse>): Synapse[] {
  return synapses.filter((synapse) => !excepted.has(synapse));
}

function countAhead({ edges: { starts }, queue, next }: Side): number {
  const id = queue[next] ?? 0;
  return (starts[id + 1] ?? 0) - (starts[id] ?? 0);
}

function listOf({ starts, entries }: Lists, id: number): Int32Array {
  return entries.subarray(starts[id] ?? 0, starts[id + 1] ?? 0);
}

/** An input that is missing from the graph counts too. */
function highestId(synapses: readonly Synapse[]): number {
  let highest = 0;
  for (const { action, inputs } of synapses) {
    highest = Math.max(highest, action.id);
    for (const input of inputs) highest = Math.max(highest, input);
  }
  return highest;
}

/** Lists of the given lengths, yet to be filled. */
function emptyLists(lengths: Int32Array): Lists {
  const starts = new Int32Array(lengths.length + 1);
  for (let id = 0; id < lengths.length; id += 1) starts[id + 1] = (starts[id] ?? 0) + (lengths[id] ?? 0);
  return { starts, entries: new Int32Array(starts.at(-1) ?? 0) };
}

function inputLists(synapses: readonly Synapse[], size: number): Lists {
  const lengths = new Int32Array(size);
  for (const { action, inputs } of synapses) lengths[action.id] = inputs.length;

  const lists = emptyLists(lengths);
  for (const { action, inputs } of synapses) if (inputs.length > 0) lists.entries.set(inputs, lists.starts[action.id]);
  return lists;
}

function followerLists(synapses: readonly Synapse[], size: number): Lists {
  const lengths = new Int32Array(size);
  for (const { inputs } of synapses) for (const input of inputs) lengths[input] = (lengths[input] ?? 0) + 1;

  const lists = emptyLists(lengths);
  const free = lists.starts.slice();
  for (const { action, inputs } of synapses) {
    for (const input of inputs) {
      const position = free[input] ?? 0;
      lists.entries[position] = action.id;
      free[input] = position + 1;
    }
  }
  return lists;
}

function inRunningOrder(synapses: readonly Synapse[], { starts, entries }: Lists, size: number): Synapse[] {
  const byId = new Array<Synapse | undefined>(size);
  const awaited = new Int32Array(size);
  for (const synapse of synapses) {
    byId[synapse.action.id] = synapse;
    awaited[synapse.action.id] = synapse.inputs.length;
  }

  // The iteration includes what it adds.
  const runnable = synapses.filter(({ inputs }) => inputs.length === 0);
  for (const { action } of runnable) {
    for (let position = starts[action.id] ?? 0; position < (starts[action.id + 1] ?? 0); position += 1) {
      const id = entries[position] ?? 0;
      const synapse = byId[id];
      awaited[id] = (awaited[id] ?? 0) - 1;
      if (awaited[id] === 0 && synapse !== undefined) runnable.push(synapse);
    }
  }
  return runnable;
}
