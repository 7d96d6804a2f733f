// Runs a compiled pattern against a text, by memoized backtracking.
//
// Each step is tried at most once at each position, so no pattern can stall a node, however its repetitions are nested.

/** A zero-width assertion. */
export type Spot = "start" | "end" | "word" | "no-word" | "word-begin" | "word-end";

/** One instruction. Jumps are relative, so that steps can be moved and copied. */
export type Step =
  | { readonly step: "character"; readonly accepts: (character: string) => boolean }
  | { readonly step: "spot"; readonly spot: Spot }
  /** Saves the position at which a group begins or ends. */
  | { readonly step: "note"; readonly slot: number }
  /** Jumps, or splits with a preference for `first`. */
  | { readonly step: "go"; readonly first: number; readonly second?: number };

interface Thread {
  readonly at: number;
  readonly place: number;
  readonly notes: readonly number[];
}

/** The leftmost longest match: the whole, then each group. */
export function runProgram(steps: readonly Step[], text: string): readonly (string | undefined)[] | undefined {
  const characters = [...text];
  const tried = new Uint8Array((steps.length + 1) * (characters.length + 1));
  const first = steps[0];
  const last = first?.step === "spot" && first.spot === "start" ? 0 : characters.length;
  for (let start = 0; start <= last; start++) {
    const notes = longestFrom(steps, characters, start, tried);
    if (notes === undefined) continue;
    const parts: (string | undefined)[] = [];
    for (let slot = 0; slot < notes.length; slot += 2) {
      const [from, to] = [notes[slot], notes[slot + 1]];
      parts.push(from === undefined || to === undefined ? undefined : characters.slice(from, to).join(""));
    }
    return parts;
  }
  return undefined;
}

/** The capture positions of the longest match from `start`. */
function longestFrom(
  steps: readonly Step[],
  characters: readonly string[],
  start: number,
  tried: Uint8Array,
): readonly number[] | undefined {
  let best: readonly number[] | undefined;
  let end = -1;
  const threads: Thread[] = [{ at: 0, place: start, notes: [start] }];
  for (let thread = threads.pop(); thread !== undefined; thread = threads.pop()) {
    const { at, place, notes } = thread;
    const key = place * (steps.length + 1) + at;
    if (tried[key] === 1) continue;
    tried[key] = 1;
    const step = steps[at];
    if (step === undefined) {
      if (place > end) best = noted(notes, 1, place);
      end = Math.max(end, place);
      if (end === characters.length) break;
    } else if (step.step === "go") {
      if (step.second !== undefined) threads.push({ at: at + step.second, place, notes });
      threads.push({ at: at + step.first, place, notes });
    } else if (step.step === "note") {
      threads.push({ at: at + 1, place, notes: noted(notes, step.slot, place) });
    } else if (step.step === "spot") {
      if (isAt(step.spot, characters, place)) threads.push({ at: at + 1, place, notes });
    } else {
      const character = characters[place];
      if (character !== undefined && step.accepts(character)) threads.push({ at: at + 1, place: place + 1, notes });
    }
  }
  return best;
}

function noted(notes: readonly number[], slot: number, place: number): readonly number[] {
  const next = [...notes];
  next[slot] = place;
  return next;
}

export function isWordCharacter(character: string | undefined): boolean {
  return character !== undefined && /^\w$/.test(character);
}

function isAt(spot: Spot, characters: readonly string[], place: number): boolean {
  if (spot === "start") return place === 0;
  if (spot === "end") return place === characters.length;
  const before = isWordCharacter(characters[place - 1]);
  const after = isWordCharacter(characters[place]);
  if (spot === "word-begin") return !before && after;
  if (spot === "word-end") return before && !after;
  return (before !== after) === (spot === "word");
}
