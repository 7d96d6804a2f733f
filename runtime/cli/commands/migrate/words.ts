// Converts the flags of a migration to command-line arguments ("words") and back. The journal stores the arguments, and
// the command on the other nodes is started with them.

import { Command } from "commander";
import { type ChoiceFlags, choiceOptions } from "./choice-options.ts";

/** The arguments for these flags. `--node` is left out, because it differs between the nodes. */
export function wordsOf(flags: ChoiceFlags): string[] {
  const values = new Map<string, unknown>(Object.entries({ ...flags, node: undefined }));
  return choiceOptions(new Command()).options.flatMap((option) => {
    const value = values.get(option.attributeName());
    if (value === undefined) return [];
    if (value === true) return [`${option.long}`];

    const texts = value instanceof Map ? [...value].map(([node, addresses]) => `${node}=${addresses}`) : [value].flat();
    return texts.map((text) => `${option.long}=${text}`);
  });
}

export function flagsOf(words: readonly string[]): ChoiceFlags {
  return choiceOptions(new Command()).parse(words, { from: "user" }).opts<ChoiceFlags>();
}
