// Runs a compiled pattern against a text, by memoized backtracking.
//
// Each step is tried at most once at each position, so no pattern can stall a node, however its repetitions are nested.

/** A zero-width assertion. */
export type Anchor = "start" | "end" | "word" | "no-word" | "word-begin" | "word-end";

/** One instruction. Jumps are relative, so that steps can be moved and copied. */
export type Step =
  | { readonly step: "character"; readonly accepts: (character: string) => boolean }
  /** Continues only if the position satisfies the anchor. */
  | { readonly step: "spot"; readonly anchor: Anchor }
  /** Saves the position at which a group begins or ends. */
  | { readonly step: "note"; readonly slot: number }
  /** Jumps, or splits with a preference for `first`. */
  | { readonly step: "go"; readonly first: number; readonly second?: number };

interface Thread {
  readonly at: number;
  readonly position: number;
  readonly captures: readonly number[];
}

/** The leftmost longest match: the whole, then each group. */
export function runProgram(steps: readonly Step[], text: string): readonly (string | undefined)[] | undefined {
  const characters = [...text];
  const tried = new Uint8Array((steps.length + 1) * (characters.length + 1));
  const first = steps[0];
  const last = first?.step === "spot" && first.anchor === "start" ? 0 : characters.length;
  for (let start = 0; start <= last; start++) {
    const captures = longestFrom(steps, characters, start, tried);
    if (captures === undefined) continue;
    const parts: (string | undefined)[] = [];
    for (let slot = 0; slot < captures.length; slot += 2) {
      const from = captures[slot];
      const to = captures[slot + 1];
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
  const threads: Thread[] = [{ at: 0, position: start, captures: [start] }];

  for (let thread = threads.pop(); thread !== undefined; thread = threads.pop()) {
    const { at, position, captures } = thread;
    const key = position * (steps.length + 1) + at;
    if (tried[key] === 1) continue;
    tried[key] = 1;

    const step = steps[at];
    if (step === undefined) {
      if (position > end) best = withCapture(captures, 1, position);
      end = Math.max(end, position);
      if (end === characters.length) break;
    } else if (step.step === "go") {
      if (step.second !== undefined) threads.push({ at: at + step.second, position, captures });
      threads.push({ at: at + step.first, position, captures });
    } else if (step.step === "note") {
      threads.push({ at: at + 1, position, captures: withCapture(captures, step.slot, position) });
    } else if (step.step === "spot") {
      if (isAt(step.anchor, characters, position)) threads.push({ at: at + 1, position, captures });
    } else {
      const character = characters[position];
      if (character !== undefined && step.accepts(character))
        threads.push({ at: at + 1, position: position + 1, captures });
    }
  }

  return best;
}

function withCapture(captures: readonly number[], slot: number, position: number): readonly number[] {
  const next = [...captures];
  next[slot] = position;
  return next;
}

export function isWordCharacter(character: string | undefined): boolean {
  return character !== undefined && /^\w$/.test(character);
}

function isAt(anchor: Anchor, characters: readonly string[], position: number): boolean {
  if (anchor === "start") return position === 0;
  if (anchor === "end") return position === characters.length;
  const before = isWordCharacter(characters[position - 1]);
  const after = isWordCharacter(characters[position]);
  if (anchor === "word-begin") return !before && after;
  if (anchor === "word-end") return before && !after;
  return (before !== after) === (anchor === "word");
}
