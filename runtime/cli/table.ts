// Formats the tables of the commands that list something.

import { type CliIo, renderOptions } from "./io.ts";
import { columns, type Span, span } from "./render/text.ts";

/** Aligns rows of cells as text. Empty if there are no rows. */
export function formatTable(io: CliIo, rows: readonly (readonly (string | Span)[])[]): string {
  const spans = rows.map((row) => row.map((cell) => (typeof cell === "string" ? span(cell) : cell)));
  return columns(spans, "  ", renderOptions(io)).join("\n");
}
