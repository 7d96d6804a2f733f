// What the constraint commands do.

import { childNamed } from "../../../kernel/cib/element.ts";
import { FORMS } from "../../../model/constraint-forms.ts";
import { constraintText, isConstraint } from "../../../model/constraint-words.ts";
import { removeConstraint } from "../../../model/edits/constraint.ts";
import { addConstraint } from "../../../model/edits/constraint-add.ts";
import { findResource } from "../../../model/edits/plan.ts";
import { constraintsOn } from "../../../model/edits/references.ts";
import { precedesValue, quoted } from "../../../model/values/rule-syntax.ts";
import { EXIT } from "../../../os/errors.ts";
import { CliFailure, refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { type ChangeOptions, queryCib, type SessionOptions, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";

/** Prints them in words. */
export async function listConstraints(io: CliIo, options: SessionOptions, resource: string | undefined): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const place = resource === undefined ? undefined : findResource(cib, resource);
  if (place !== undefined && "refused" in place) throw refused("not-found", place.refused);
  const named = resource === undefined ? undefined : constraintsOn(cib, resource);
  const found = (childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [])
    .filter(isConstraint)
    .map((one) => ({ id: one.attributes["id"] ?? "", kind: one.name.replace("rsc_", ""), text: constraintText(one) }))
    .filter(({ id }) => named === undefined || named.includes(id));
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);
  const about = resource === undefined ? "" : ` of "${resource}"`;
  if (found.length === 0) return io.out(`There are no constraints${about}.\n`);
  const rows = found.map(({ id, text }) => [span(text), span(id, "dim")]);
  io.out(`${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
}

/** What the command was asked. */
export interface AddFlags extends ChangeOptions {
  readonly id?: string;
}

/** Adds what a sentence says. */
export async function addWords(io: CliIo, options: AddFlags, words: readonly string[]): Promise<void> {
  await changeAndTell(io, options, (cib) => {
    const made = addConstraint(cib, [sentenceOf(words)], options.id);
    if ("refused" in made && made.code === "rule") throw new CliFailure("usage", EXIT.usage, made.refused);
    if (!("refused" in made) || made.code !== "usage") return made;
    const width = Math.max(...FORMS.map(([form]) => form.length));
    const lines = FORMS.map(([form, meaning]) => `${form.padEnd(width)}  ${meaning}`);
    throw new CliFailure("usage", EXIT.usage, made.refused, lines);
  });
}

/** Removes a constraint. */
export async function dropConstraint(io: CliIo, options: ChangeOptions, words: readonly string[]): Promise<void> {
  await changeAndTell(io, options, (cib) => removeConstraint(cib, sentenceOf(words)));
}

/** A sentence may come as one argument or as many. The shell has removed the quotes around a value with spaces, so it gets them back. */
function sentenceOf(words: readonly string[]): string {
  const isValue = (word: string, at: number): boolean => /^$|\s/.test(word) && precedesValue(words[at - 1] ?? "");
  return words.map((word, at) => (isValue(word, at) ? quoted(word) : word.trim())).join(" ");
}
