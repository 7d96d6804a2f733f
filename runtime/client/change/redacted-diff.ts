// The difference between two configurations, for display: readable, bounded, and without secrets.

import { diffElements } from "../../kernel/cib/diff.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { elementAt, formatPath } from "../../kernel/cib/version.ts";
import type { CibChange } from "../../kernel/messages.ts";
import { type DiffLine, diffContents, diffLine } from "../../model/diff-lines.ts";
import { plainText } from "../../model/one-line.ts";
import { BLOT, createCibRedactor } from "../../model/secrets.ts";
import { secretNames } from "../config/secret-names.ts";
import type { Connection } from "../connection.ts";
import type { CibPair } from "./types.ts";

const MAX_ENTRIES = 1_000;
const MAX_CONTENTS = 60;

export interface DiffEntry extends DiffLine {
  /** The lines that show an added or removed element. */
  readonly contents: readonly string[];
}

export interface RedactedDiff {
  readonly entries: readonly DiffEntry[];
  /** The number of further entries. */
  readonly omitted: number;
}

/** Takes whole CIBs, redacted or not. Asks the node which parameters are secret. */
export async function redactedDiff(connection: Connection, pair: CibPair): Promise<RedactedDiff> {
  return diffWithout(await secretNames(connection, [pair.before, pair.after].map(configurationOf)), pair);
}

/** `names`: the parameters that agents declare secret. */
export function diffWithout(names: ReadonlySet<string>, pair: CibPair): RedactedDiff {
  const old = configurationOf(pair.before);
  const next = configurationOf(pair.after);
  const redact = (configuration: Element): Element => createCibRedactor(configuration, names).shown(configuration);
  const before = redact(old);
  const visible = diffElements(before, redact(next));
  const changes = [...visible, ...hiddenChanges(diffElements(old, next), visible, before)];
  const entries = changes.slice(0, MAX_ENTRIES).map((change) => {
    const { kind, place, text } = diffLine(change, before, changes);
    // People approve a change by these lines, so no character may hide or reorder a part of them.
    const contents = bounded(diffContents(change, before)).map(plainText);
    return { kind, place: place.map(plainText), text: plainText(text), contents };
  });
  return { entries, omitted: changes.length - entries.length };
}

/** The changes that redaction hides: an old and a new secret look the same once both are redacted. */
function hiddenChanges(all: readonly CibChange[], visible: readonly CibChange[], before: Element): CibChange[] {
  const seen = new Set(visible.flatMap(({ operation, path }) => (operation === "modify" ? formatPath(path) : [])));
  return all.flatMap((change) => {
    if (change.operation !== "modify" || seen.has(formatPath(change.path))) return [];
    return { ...change, set: { value: elementAt(before, change.path)?.attributes["value"] ?? BLOT }, unset: [] };
  });
}

function bounded(lines: readonly string[]): readonly string[] {
  const rest = lines.length - MAX_CONTENTS;
  return rest > 1 ? [...lines.slice(0, MAX_CONTENTS), `and ${rest} more lines`] : lines;
}
