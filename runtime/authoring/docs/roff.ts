// Helpers for roff, the source format of man pages.
// Source: man(7), groff_man(7).

import { printable } from "../../os/terminal.ts";

/** Escapes text. A hyphen becomes a minus sign, so that options can be copied. */
export function text(content: string): string {
  const plain = printable(content).replaceAll("\\", "\\e").replaceAll("-", "\\-");
  return /^[.']/.test(plain) ? `\\&${plain}` : plain;
}

/** A tagged paragraph: the term, then its description and notes on separate lines. */
export function entry(term: string, about: string, notes: string): string[] {
  const lines = [about, notes].filter((part) => part !== "").map(text);
  return [".TP", `.B ${text(term)}`, lines.join("\n.br\n")];
}

/** Empty if there are no lines. */
export function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`.SH ${title}`, ...lines];
}
