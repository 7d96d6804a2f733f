// A reusable builder for one graph action's attributes. They are few and ordered, so it uses two arrays instead of a map.

export class Attributes {
  // Entries beyond the count are stale. The arrays are never shrunk, to avoid reallocation.
  readonly #names: string[] = [];
  readonly #values: string[] = [];
  #count = 0;

  /** Keeps an existing value. */
  put(name: string, value: string): void {
    if (this.#placeOf(name) < 0) this.#add(name, value);
  }

  /** Replaces an existing value. */
  set(name: string, value: string): void {
    const place = this.#placeOf(name);
    if (place >= 0) this.#values[place] = value;
    else this.#add(name, value);
  }

  clear(): void {
    this.#count = 0;
  }

  #placeOf(name: string): number {
    for (let place = 0; place < this.#count; place += 1) if (this.#names[place] === name) return place;
    return -1;
  }

  #add(name: string, value: string): void {
    this.#names[this.#count] = name;
    this.#values[this.#count] = value;
    this.#count += 1;
  }

  /** Sorts by code unit, with an insertion sort because the names mostly arrive in order. */
  sorted(): Readonly<Record<string, string>> {
    const names = this.#names;
    const values = this.#values;
    const count = this.#count;
    for (let from = 1; from < count; from += 1) {
      const name = names[from] ?? "";
      const value = values[from] ?? "";
      let place = from;
      for (; place > 0; place -= 1) {
        const before = names[place - 1] ?? "";
        if (before <= name) break;
        names[place] = before;
        values[place] = values[place - 1] ?? "";
      }
      names[place] = name;
      values[place] = value;
    }
    const sorted: Record<string, string> = {};
    for (let place = 0; place < count; place += 1) sorted[names[place] ?? ""] = values[place] ?? "";
    return sorted;
  }
}
