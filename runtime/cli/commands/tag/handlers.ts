// What the tag commands do.

import { addToTag, findTag, removeFromTag, tagsOf } from "../../../model/edits/tag.ts";
import { refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { type ChangeOptions, queryCib, type SessionOptions, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";

/** Prints the tags. */
export async function listTags(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const wanted = name === undefined ? undefined : findTag(cib, name);
  if (wanted !== undefined && "refused" in wanted) throw refused("not-found", wanted.refused);
  const tags = [...tagsOf(cib)].filter(([tag]) => name === undefined || tag === name);
  if (options.json) return io.out(`${JSON.stringify(tags.map(([tag, resources]) => ({ tag, resources })))}\n`);
  if (tags.length === 0) return io.out("There are no tags.\n");
  const rows = tags.map(([tag, members]) => [span(tag), span(members.join(", "))]);
  io.out(`${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
}

/** Puts resources under a tag. */
export async function extendTag(io: CliIo, options: ChangeOptions, tag: string, ids: readonly string[]): Promise<void> {
  await changeAndTell(io, options, (cib) => addToTag(cib, tag, ids));
}

/** Takes them away again, or the whole tag. */
export async function reduceTag(io: CliIo, options: ChangeOptions, tag: string, ids: readonly string[]): Promise<void> {
  await changeAndTell(io, options, (cib) => removeFromTag(cib, tag, ids));
}
