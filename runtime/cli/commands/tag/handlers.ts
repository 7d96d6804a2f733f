// Output of `systole tag list`.

import * as tags from "../../../client/tags.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export async function listTags(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const found = await withClient(io, options, (session) => tags.listTags(session, name));
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);
  if (found.length === 0) return io.out("There are no tags.\n");
  const rows = found.map(({ tag, resources }) => [tag, resources.join(", ")]);
  io.out(`${formatTable(io, rows)}\n`);
}
