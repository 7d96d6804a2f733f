// Parses the syntax of ha.cf and haresources: lines of words, "#" comments, and backslash continuations.

/** `line` is the number of the first physical line. */
export interface WordLine {
  readonly line: number;
  readonly words: readonly string[];
}

/** Omits empty lines and comments. */
export function parseWordLines(text: string): readonly WordLine[] {
  const found: WordLine[] = [];
  let pending: { line: number; text: string } | undefined;
  for (const [index, written] of [...text.split(/\r\n|\r|\n/), ""].entries()) {
    const content = written.replace(/#.*$/, "").trimEnd();
    const continues = content.endsWith("\\");
    const piece = continues ? content.slice(0, -1) : content;
    pending = { line: pending?.line ?? index + 1, text: `${pending?.text ?? ""} ${piece}` };
    if (continues) continue;
    const words = pending.text.split(/\s+/).filter((word) => word !== "");
    if (words.length > 0) found.push({ line: pending.line, words });
    pending = undefined;
  }
  return found;
}

const UNITS_MS: Readonly<Record<string, number>> = {
  "": 1000,
  s: 1000,
  sec: 1000,
  ms: 1,
  msec: 1,
  us: 0.001,
  usec: 0.001,
};

/** Converts a Heartbeat duration (`2`, `1.7`, `1500ms`) to milliseconds; undefined if it is invalid. */
export function heartbeatTime(text: string | undefined): number | undefined {
  const [, amount = "", unit = ""] = /^(\d{1,9}(?:\.\d{1,9})?)([a-z]*)$/i.exec(text ?? "") ?? [];
  const factor = Object.hasOwn(UNITS_MS, unit.toLowerCase()) ? UNITS_MS[unit.toLowerCase()] : undefined;
  return amount === "" || factor === undefined ? undefined : Math.round(Number(amount) * factor);
}
