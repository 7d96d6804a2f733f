// Seeded random numbers (sfc32, from Chris Doty-Humphrey's PractRand). Each part of a simulation has its own named
// stream, so that an extra draw in one does not affect the others.

export class Random {
  readonly #name: string;
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  constructor(name: string) {
    this.#name = name;
    this.#a = hashText(name, 0x9e3779b9);
    this.#b = hashText(name, 0x243f6a88);
    this.#c = hashText(name, 0xb7e15162);
    for (let round = 0; round < 12; round += 1) this.uint32();
  }

  /** A child stream that depends only on the names, not on earlier draws. */
  fork(name: string): Random {
    return new Random(`${this.#name}/${name}`);
  }

  uint32(): number {
    const sum = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  /** In [0, 1). */
  fraction(): number {
    return this.uint32() / 4294967296;
  }

  /** In [low, high). */
  between(low: number, high: number): number {
    return low + (high - low) * this.fraction();
  }

  /** A whole number in [low, high]. */
  integer(low: number, high: number): number {
    return low + Math.floor(this.fraction() * (high - low + 1));
  }

  chance(probability: number): boolean {
    return probability > 0 && this.fraction() < probability;
  }

  /** Skewed towards small values, and 0 in a third of all cases. */
  seldom(largest: number): number {
    if (this.chance(0.33)) return 0;
    // Multiplied, because the last digits of a power differ between engines.
    const fraction = this.fraction();
    return largest * fraction * fraction * fraction;
  }

  exponential(mean: number): number {
    return -Math.log(1 - this.fraction()) * mean;
  }

  /** The list must not be empty. */
  pick<T>(list: readonly T[]): T {
    const chosen = list[Math.floor(this.fraction() * list.length)];
    if (chosen === undefined) throw new Error("nothing to pick from");
    return chosen;
  }

  shuffled<T>(list: readonly T[]): T[] {
    const result = [...list];
    for (let last = result.length - 1; last > 0; last -= 1) {
      const other = this.integer(0, last);
      const kept = result[last];
      const moved = result[other];
      if (kept !== undefined && moved !== undefined) {
        result[last] = moved;
        result[other] = kept;
      }
    }
    return result;
  }

  /** Picks a key with a probability proportional to its weight. */
  weighted<K extends string>(weights: Readonly<Record<K, number>>): K | undefined {
    let total = 0;
    for (const key in weights) total += weights[key];
    let left = this.fraction() * total;
    for (const key in weights) {
      left -= weights[key];
      if (left < 0) return key;
    }
    return undefined;
  }
}

/** FNV-1a over UTF-16 units, with a final avalanche. */
function hashText(text: string, basis: number): number {
  let hash = basis;
  for (let index = 0; index < text.length; index += 1) hash = Math.imul(hash ^ text.charCodeAt(index), 16777619);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
