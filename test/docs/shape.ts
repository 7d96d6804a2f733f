// Whether a program's output is what a page shows, but for what differs from run to run: numbers, times, digests, user and host, and the width of columns.
// A line "…" on the page stands for any lines, and "…" within a line for any text.

/** A line without what differs from run to run. */
function shapeOf(line: string): string {
  return line
    .replace(/sha512-[\w+/=]+/g, "sha512-N")
    .replace(/(?<=\dZ +)(?:uid )?\S+@\S+/, "USER@HOST")
    .replace(/\d+(?:[.,:]\d+)*/g, "N")
    .replace(/\s+/g, " ")
    .trimEnd();
}

function sameLine(shown: string, printed: string): boolean {
  const parts = shapeOf(shown)
    .split("…")
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`).test(shapeOf(printed));
}

/** Are these lines of a page what was printed? */
export function sameShape(shown: readonly string[], printed: readonly string[]): boolean {
  const [first, ...rest] = shown;
  if (first === undefined) return printed.length === 0;
  if (first.trim() === "…") return printed.some((_, at) => sameShape(rest, printed.slice(at))) || rest.length === 0;
  const [line, ...others] = printed;
  return line !== undefined && sameLine(first, line) && sameShape(rest, others);
}
