// The archiver's queue: a file NAME.ready in pg_wal/archive_status for each WAL file that it has yet to archive, which
// it renames to NAME.done.

import { listWalFiles } from "../files.ts";
import type { Ctx } from "../parameters.ts";
import { userFiles } from "../user-files.ts";

function statusFiles({ params }: Ctx, files: readonly string[], status: "ready" | "done"): string[] {
  return files.map((file) => `${params.dataDirectory}/pg_wal/archive_status/${file}.${status}`);
}

export function isHistoryFile(file: string): boolean {
  return file.endsWith(".history");
}

/** The files that wait for the archiver, in the order in which it takes them. */
export async function readQueue(ctx: Ctx): Promise<readonly string[]> {
  const files = [...(await listWalFiles(ctx, "archive_status", ".ready")).keys()];
  return [...files.filter(isHistoryFile), ...files.filter((file) => !isHistoryFile(file))];
}

export async function enqueue(ctx: Ctx, files: readonly string[]): Promise<void> {
  for (const path of statusFiles(ctx, files, "done")) await userFiles(ctx).unlink(path);
  for (const path of statusFiles(ctx, files, "ready")) await userFiles(ctx).createFile(path);
}

/** Hides files from the archiver. A primary never removes a segment without a status: it queues it again. */
export async function dequeue(ctx: Ctx, files: readonly string[]): Promise<void> {
  for (const path of statusFiles(ctx, files, "ready")) await userFiles(ctx).unlink(path);
}

export async function markArchived(ctx: Ctx, files: readonly string[]): Promise<void> {
  for (const path of statusFiles(ctx, files, "done")) await userFiles(ctx).createFile(path);
  await dequeue(ctx, files);
}
