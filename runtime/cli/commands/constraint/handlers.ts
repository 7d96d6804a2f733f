// Handlers of the constraint commands.

import * as constraints from "../../../client/constraints.ts";
import type { IfMissing } from "../../../client/existing/compare.ts";
import { precedesValue, quoted } from "../../../model/values/rule-syntax.ts";
import type { CliIo } from "../../io.ts";
import { span } from "../../render/text.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export async function listConstraints(io: CliIo, options: SessionOptions, resource: string | undefined): Promise<void> {
  const found = await withClient(io, options, (session) => constraints.listConstraints(session, resource));
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);
  const about = resource === undefined ? "" : ` of "${resource}"`;
  if (found.length === 0) return io.out(`There are no constraints${about}.\n`);
  const rows = found.map(({ id, text }) => [text, span(id, "dim")]);
  io.out(`${formatTable(io, rows)}\n`);
}

export interface AddFlags extends ChangeOptions, IfMissing {
  readonly id?: string;
}

export async function createConstraint(io: CliIo, options: AddFlags, words: readonly string[]): Promise<void> {
  await runChange(io, options, (session) =>
    constraints.createConstraint(session, sentenceOf(words), options.id, options),
  );
}

export async function deleteConstraint(io: CliIo, options: ChangeOptions, words: readonly string[]): Promise<void> {
  await runChange(io, options, (session) => constraints.deleteConstraint(session, sentenceOf(words)));
}

/**
 * Joins the arguments into the sentence of a constraint, which may come as one argument or as many. Restores the quotes
 * that the shell has removed from a value that is empty or has spaces.
 */
function sentenceOf(words: readonly string[]): string {
  const isValue = (word: string, at: number): boolean => /^$|\s/.test(word) && precedesValue(words[at - 1] ?? "");
  return words.map((word, at) => (isValue(word, at) ? quoted(word) : word.trim())).join(" ");
}
