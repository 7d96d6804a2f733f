// A priority queue of the deadlines of remote sessions. The earliest deadline is read after every input of the node, so
// finding it must not take a scan.

interface Entry {
  readonly key: string;
  readonly atMs: number;
}

export class Deadlines {
  /** A binary heap, with the earliest first. */
  readonly #heap: Entry[] = [];
  readonly #positions = new Map<string, number>();

  get firstMs(): number | undefined {
    return this.#heap[0]?.atMs;
  }

  /** Undefined removes the deadline. */
  set(key: string, atMs: number | undefined): void {
    const position = this.#positions.get(key);
    if (position !== undefined && this.#timeAt(position) === atMs) return;

    if (atMs !== undefined) {
      this.#settle({ key, atMs }, position ?? this.#heap.length);
    } else if (position !== undefined) {
      this.#positions.delete(key);
      const last = this.#heap.pop();
      if (last !== undefined && last.key !== key) this.#settle(last, position);
    }
  }

  /** Removes the deadlines up to this time, and returns their keys, the earliest first. */
  takeDue(nowMs: number): string[] {
    const keys: string[] = [];
    for (let first = this.#heap[0]; first !== undefined && first.atMs <= nowMs; first = this.#heap[0]) {
      keys.push(first.key);
      this.set(first.key, undefined);
    }
    return keys;
  }

  /** Moves the entry from that position up or down to its place. */
  #settle(entry: Entry, from: number): void {
    let position = from;
    for (;;) {
      const next = this.#wrongNeighbour(position, entry.atMs);
      const neighbour = next === undefined ? undefined : this.#heap[next];
      if (next === undefined || neighbour === undefined) break;

      this.#put(neighbour, position);
      this.#put(entry, next);
      position = next;
    }
    this.#put(entry, position);
  }

  /** The position of a later parent, or else of the earliest child if that is earlier. */
  #wrongNeighbour(position: number, atMs: number): number | undefined {
    const parent = (position - 1) >> 1;
    if (position > 0 && this.#timeAt(parent) > atMs) return parent;

    const left = 2 * position + 1;
    const child = this.#timeAt(left + 1) < this.#timeAt(left) ? left + 1 : left;
    return this.#timeAt(child) < atMs ? child : undefined;
  }

  #timeAt(position: number): number {
    return this.#heap[position]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  #put(entry: Entry, position: number): void {
    this.#heap[position] = entry;
    this.#positions.set(entry.key, position);
  }
}
