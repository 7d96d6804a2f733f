// Compares a program's output with a page, ignoring what varies between runs: numbers, times, digests, user and host,
// and column widths. A line "…" on the page matches any lines, and "…" within a line matches any text.

/** Normalises the parts of a line that vary between runs. */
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

/** Whether these lines of a page match the output. */
export function sameShape(shown: readonly string[], printed: readonly string[]): boolean {
  const [first, ...rest] = shown;
  if (first === undefined) return printed.length === 0;
  if (first.trim() === "…") return printed.some((_, at) => sameShape(rest, printed.slice(at))) || rest.length === 0;
  const [line, ...others] = printed;
  return line !== undefined && sameLine(first, line) && sameShape(rest, others);
}
