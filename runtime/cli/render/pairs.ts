// Prints name-value pairs for the commands about attributes and options.

import { didYouMean } from "../../model/nearest.ts";
import { refused } from "../../os/errors.ts";
import { type CliIo, renderOptions } from "../io.ts";
import type { SessionOptions } from "../session.ts";
import { columns, span } from "./text.ts";

/** Prints `none` if there are no pairs. */
export function printPairs(
  io: CliIo,
  options: SessionOptions,
  pairs: Readonly<Record<string, string>>,
  none: string,
): void {
  if (options.json) io.out(`${JSON.stringify(pairs)}\n`);
  else {
    const rows = Object.entries(pairs).map(([name, value]) => [span(name), span(value)]);
    io.out(rows.length === 0 ? `${none}\n` : `${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
  }
}

/** Prints the value of `name`. `what` names it in the error. @throws `not-found` if the name is not set. */
export function printOne(
  io: CliIo,
  options: SessionOptions,
  pairs: Readonly<Record<string, string>>,
  name: string,
  what: string,
): void {
  const value = Object.hasOwn(pairs, name) ? pairs[name] : undefined;
  if (value === undefined) throw refused("not-found", `${what} is not set.${didYouMean(name, Object.keys(pairs))}`);
  if (options.json) io.out(`${JSON.stringify({ [name]: value })}\n`);
  else io.data(`${value}\n`);
}
