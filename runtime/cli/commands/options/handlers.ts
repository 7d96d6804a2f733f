// Handlers of the property and default commands.

import * as library from "../../../client/options.ts";
import type { DefaultsOf } from "../../../model/edits/meta.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { printOne, printPairs } from "../../render/pairs.ts";
import { line, span, wrap } from "../../render/text.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../../session.ts";

export interface OptionFlags extends ChangeOptions {
  readonly force?: true;
}

export interface DefaultFlags extends OptionFlags {
  readonly operations?: true;
  readonly when?: string;
  readonly conditional?: true;
}

const ofWhat = ({ operations }: DefaultFlags): DefaultsOf => (operations ? "operations" : "resources");

export async function getProperties(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const pairs = await withClient(io, options, (session) =>
    library.getProperties(session, { withRecords: name !== undefined }),
  );
  if (name !== undefined) printOne(io, options, pairs, name, `The property "${name}"`);
  else printPairs(io, options, pairs, "No property is set: all have their defaults.");
}

export async function getDefaults(io: CliIo, options: DefaultFlags, name: string | undefined): Promise<void> {
  const [pairs, all] = await withClient(io, options, (session) =>
    Promise.all([
      library.getDefaults(session, ofWhat(options)),
      library.getConditionalDefaults(session, ofWhat(options)),
    ]),
  );
  const conditional = all.filter((found) => found.name === (name ?? found.name));
  const lines = conditional.map((found) => `${found.name}  ${found.value}  when ${found.when}`).join("\n");
  if (options.conditional)
    return printResult(io, options, { defaults: conditional }, lines || "No default has a condition.");
  if (name !== undefined) return printOne(io, options, pairs, name, `The default "${name}"`);

  printPairs(io, options, pairs, lines === "" ? "No default is set." : "No default is set for all times.");
  if (lines !== "" && !options.json) io.out(`${lines}\n`);
}

export async function setDefault(io: CliIo, options: DefaultFlags, name: string, value?: string): Promise<void> {
  await runChange(io, options, (session) =>
    options.when === undefined
      ? library.setDefault(session, ofWhat(options), name, value, options)
      : library.setConditionalDefault(session, ofWhat(options), options.when, name, value, options),
  );
}

export function listDefaults(io: CliIo, options: DefaultFlags, name: string | undefined): Promise<void> {
  return listOptions(io, options, name, ofWhat(options));
}

export async function listOptions(
  io: CliIo,
  options: SessionOptions,
  name: string | undefined,
  of: DefaultsOf | "cluster",
) {
  const found = await withClient(io, options, (session) => library.describeOptions(session, of, name));
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);
  const render = renderOptions(io);
  const lines = found.flatMap(({ name: optionName, value, default: without, allowed, text }) => [
    line(
      [span(optionName, "bold"), span(value === null ? ` = ${without ?? "(not set)"}` : ` = ${value} (set)`)],
      render,
    ),
    ...wrap(text, "  ", render),
    ...wrap(`It can be ${allowed}.`, "  ", render, "dim"),
  ]);
  io.out(`${lines.join("\n")}\n`);
}
