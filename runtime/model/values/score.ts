// Score arithmetic. Scores are integers from -1000000 (-INFINITY, never) to 1000000 (INFINITY, always).
// Source: the Pacemaker Explained chapter on scores.

export const INFINITY = 1_000_000;

export interface HealthColors {
  readonly red: number;
  readonly yellow: number;
  readonly green: number;
}

const NO_COLORS: HealthColors = { red: 0, yellow: 0, green: 0 };

const MAX_EXACT_DIGITS = 15;

function isSpace(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13);
}

/** Parses a leading integer like C's strtoll; undefined if there is none. */
export function leadingInteger(text: string): number | undefined {
  // A read beyond the end would make V8 compile all reads here for that case.
  if (text === "") return undefined;

  let start = 0;
  while (isSpace(text.charCodeAt(start))) start += 1;
  const sign = text.charCodeAt(start);
  // 43 is "+", 45 is "-", and 48 is "0".
  const first = sign === 43 || sign === 45 ? start + 1 : start;
  let end = first;
  let value = 0;
  for (; end < text.length; end += 1) {
    const digit = text.charCodeAt(end) - 48;
    if (digit < 0 || digit > 9) break;
    value = value * 10 + digit;
  }
  if (end === first) return undefined;
  if (end - first > MAX_EXACT_DIGITS) return Number(text.slice(start, end));
  return sign === 45 ? -value : value;
}

export function clampScore(value: number): number {
  return Math.min(Math.max(value, -INFINITY), INFINITY);
}

export function parseScore(text: string, colors: HealthColors = NO_COLORS): number | undefined {
  if (text === "INFINITY" || text === "+INFINITY") return INFINITY;
  if (text === "-INFINITY") return -INFINITY;
  const number = leadingInteger(text);
  if (number !== undefined) return clampScore(number);
  const color = text.toLowerCase();
  return color === "red" || color === "yellow" || color === "green" ? colors[color] : undefined;
}

/** -INFINITY beats INFINITY, and both absorb every finite score. */
export function addScores(one: number, other: number): number {
  if (one <= -INFINITY || other <= -INFINITY) return -INFINITY;
  if (one >= INFINITY || other >= INFINITY) return INFINITY;
  return clampScore(one + other);
}

export function formatScore(score: number): string {
  return score >= INFINITY ? "INFINITY" : score <= -INFINITY ? "-INFINITY" : String(score);
}

/** The cap of `countOf`. It equals the limit of validation, and keeps a damaged CIB from exhausting memory. */
export const MAX_COUNT = 10_000;

/** A whole number that is not negative; 0 if it is malformed. */
export function countOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Math.min(Math.max(0, leadingInteger(text) ?? 0), MAX_COUNT);
}
