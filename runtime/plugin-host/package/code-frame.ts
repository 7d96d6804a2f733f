// Formats the lines around a source position, with the position marked.

const LINES_AROUND = 2;
/** Of longer lines, a part around the position is shown. */
const WIDTH = 160;

/** Formats the frame for `line` and `column`, which count from 1. Empty if the text has no such line. */
export function codeFrame(text: string, line: number, column: number): string[] {
  const lines = text.replace(/\r?\n$/, "").split(/\r?\n/);
  if (line < 1 || line > lines.length) return [];
  const first = Math.max(1, line - LINES_AROUND);
  const last = Math.min(lines.length, line + LINES_AROUND);
  const from = column <= WIDTH ? 0 : column - WIDTH / 2;
  const gutter = (mark: string, number: number | ""): string =>
    `${mark} ${String(number).padStart(String(last).length)} |`;
  return lines.slice(first - 1, last).flatMap((whole, at) => {
    const code = whole.slice(from, from + WIDTH).replaceAll("\t", " ");
    if (first + at !== line) return [`${gutter(" ", first + at)} ${code}`.trimEnd()];
    return [`${gutter(">", line)} ${code}`.trimEnd(), `${gutter(" ", "")} ${"^".padStart(column - from)}`];
  });
}
