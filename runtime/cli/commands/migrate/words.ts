// Turns the choices of a migration into words and back, for the journal and for the other nodes.

import { Command } from "commander";
import { type ChoiceFlags, choiceOptions } from "./choice-options.ts";

/** Without `--node`, which differs between the nodes. The survey has it. */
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
