// The archiver's queue: a file NAME.ready in pg_wal/archive_status for each WAL file that it has yet to archive, which
// it renames to NAME.done.

import { listWalFiles } from "../files.ts";
import type { Ctx } from "../parameters.ts";

/** Limits the length of a command line. */
const BATCH_SIZE = 200;

async function forStatusFiles(ctx: Ctx, command: readonly string[], files: readonly string[], status: string) {
  const { dataDirectory, user } = ctx.params;
  const [program = "", ...options] = command;
  const paths = files.map((file) => `${dataDirectory}/pg_wal/archive_status/${file}.${status}`);
  for (let at = 0; at < paths.length; at += BATCH_SIZE)
    await ctx.run(program, [...options, ...paths.slice(at, at + BATCH_SIZE)], { user });
}

export function isHistoryFile(file: string): boolean {
  return file.endsWith(".history");
}

/** In the archiver's order. */
export async function readQueue(ctx: Ctx): Promise<readonly string[]> {
  const files = [...(await listWalFiles(ctx, "archive_status", ".ready")).keys()];
  return [...files.filter(isHistoryFile), ...files.filter((file) => !isHistoryFile(file))];
}

export async function enqueue(ctx: Ctx, files: readonly string[]): Promise<void> {
  await forStatusFiles(ctx, ["rm", "-f"], files, "done");
  await forStatusFiles(ctx, ["touch"], files, "ready");
}

/** Hides files from the archiver. A primary never removes a segment without a status: it queues it again. */
export async function dequeue(ctx: Ctx, files: readonly string[]): Promise<void> {
  await forStatusFiles(ctx, ["rm", "-f"], files, "ready");
}

export async function markArchived(ctx: Ctx, files: readonly string[]): Promise<void> {
  await forStatusFiles(ctx, ["touch"], files, "done");
  await dequeue(ctx, files);
}
