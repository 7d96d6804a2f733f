// "Did you mean …?" suggestions, by edit distance.

const MAX_CANDIDATES = 5_000;

/** Longer names are compared by this prefix. */
const MAX_COMPARED = 64;

/** The closest candidate within the allowed distance; the first on a tie. */
export function nearest(name: string, candidates: readonly string[]): string | undefined {
  const wanted = name.toLowerCase().slice(0, MAX_COMPARED);
  let best: { name: string; distance: number } | undefined;
  for (const candidate of candidates.slice(0, MAX_CANDIDATES)) {
    const offered = candidate.toLowerCase().slice(0, MAX_COMPARED);
    const allowed = Math.max(1, Math.floor(Math.max(wanted.length, offered.length) / 3));
    const limit = best === undefined ? allowed : Math.min(allowed, best.distance - 1);
    if (limit < 0 || Math.abs(wanted.length - offered.length) > limit) continue;
    const distance = editDistance(wanted, offered);
    if (distance <= limit) best = { name: candidate, distance };
  }
  return best?.name;
}

export function didYouMean(name: string, candidates: readonly string[]): string {
  const near = nearest(name, candidates);
  return near === undefined ? "" : ` Did you mean "${near}"?`;
}

/** Optimal string alignment distance: insertions, deletions, substitutions and adjacent transpositions. */
function editDistance(one: string, other: string): number {
  let before: number[] = [];
  let previous = Array.from({ length: other.length + 1 }, (_, j) => j);
  for (let i = 1; i <= one.length; i += 1) {
    const current = [i];
    for (let j = 1; j <= other.length; j += 1) {
      const differs = one[i - 1] === other[j - 1] ? 0 : 1;
      let least = Math.min((previous[j] ?? 0) + 1, (current[j - 1] ?? 0) + 1, (previous[j - 1] ?? 0) + differs);
      const swapped = i > 1 && j > 1 && one[i - 1] === other[j - 2] && one[i - 2] === other[j - 1];
      if (swapped) least = Math.min(least, (before[j - 2] ?? 0) + 1);
      current.push(least);
    }
    before = previous;
    previous = current;
  }
  return previous[other.length] ?? 0;
}
