// Shows how a change alters the content of files. A private file is never shown.

import { structuredPatch } from "diff";
import { redactPasswordsInValue } from "../../model/embedded-passwords.ts";
import { changedFiles, ownedFiles } from "../../model/files/configured.ts";
import type { OwnedFile } from "../../model/files/parameters.ts";
import { plainText } from "../../model/one-line.ts";
import { SystoleError } from "../../os/errors.ts";
import type { CibPair, FileDifference } from "../change/types.ts";
import { type ContentSession, type Contents, readContent, textOf } from "./contents.ts";

const MAX_FILES = 50;
const MAX_LINES = 200;
/** Beyond this many changed lines, the comparison would take long, and nobody would read it. */
const MAX_EDITS = 2_000;

function linesOf(before: string, after: string): string[] {
  const patch = structuredPatch("", "", before, after, undefined, undefined, { context: 2, maxEditLength: MAX_EDITS });
  if (patch === undefined) return ["Most of its lines change."];

  const lines = patch.hunks.flatMap(({ newStart, lines }) => [`@@ line ${newStart}`, ...lines]);
  const shown = lines
    .slice(0, MAX_LINES)
    .map((line) => plainText(redactPasswordsInValue(line.replaceAll("\t", "    "))));
  return lines.length > MAX_LINES ? [...shown, `and ${lines.length - MAX_LINES} more lines`] : shown;
}

export async function fileDifferences(
  session: ContentSession,
  { before, after }: CibPair,
  contents: Contents = new Map(),
): Promise<FileDifference[]> {
  // The user may not be allowed to read contents.
  const read = async ({ digest }: OwnedFile) =>
    contents.get(digest) ??
    (await readContent(session, digest).catch((error: unknown) => {
      if (!(error instanceof SystoleError)) throw error;
      return undefined;
    }));

  const compare = async (file: OwnedFile, former: OwnedFile | undefined): Promise<string[]> => {
    if (file.isPrivate || former?.isPrivate) return ["Its content is private."];
    const [old, next] = [former === undefined ? new Uint8Array() : await read(former), await read(file)];
    if (old === undefined || next === undefined) return ["Its content is not available."];

    const [oldText, nextText] = [textOf(old), textOf(next)];
    return oldText === undefined || nextText === undefined ? ["It is no text."] : linesOf(oldText, nextText);
  };

  const present = new Map(ownedFiles(before).map((file) => [file.path, file]));
  const changed = changedFiles(before, after).filter(({ path, digest }) => present.get(path)?.digest !== digest);
  const differences: FileDifference[] = [];
  for (const file of changed.slice(0, MAX_FILES))
    differences.push({ path: file.path, lines: await compare(file, present.get(file.path)) });
  return differences;
}
