// Handlers of the tag commands.

import * as tags from "../../../client/tags.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../../session.ts";

export async function listTags(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const found = await withClient(io, options, (session) => tags.listTags(session, name));
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);
  if (found.length === 0) return io.out("There are no tags.\n");
  const rows = found.map(({ tag, resources }) => [span(tag), span(resources.join(", "))]);
  io.out(`${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
}

export async function tagResources(
  io: CliIo,
  options: ChangeOptions,
  tag: string,
  ids: readonly string[],
): Promise<void> {
  await runChange(io, options, (session) => tags.tagResources(session, tag, ids));
}

export async function untagResources(
  io: CliIo,
  options: ChangeOptions,
  tag: string,
  ids: readonly string[],
): Promise<void> {
  await runChange(io, options, (session) => tags.untagResources(session, tag, ids));
}
