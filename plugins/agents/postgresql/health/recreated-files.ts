// Recognises a table file that was lost, and that replay has created again before any scan could notice. The server
// creates a table's file before its free space map, so a file that is younger than its map is not the original.

import { forEachPath, statusOf } from "../../shared/file-queries.ts";
import type { Ctx } from "../parameters.ts";
import { userFiles } from "../user-files.ts";

/**
 * Files are not suspected for this long after their database was created. A new database may be a copy of a directory,
 * whose files appear in any order.
 */
const COPY_MS = 3_600_000;

const directoryOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));

/**
 * The recreated files among `paths`, which are tables with empty pages. Those pages alone prove nothing: a sound table
 * has some until the server has written them. Rejects at the timeout.
 */
export async function recreatedFiles(ctx: Ctx, paths: readonly string[], timeoutMs: number): Promise<string[]> {
  if (paths.length === 0) return [];

  const { dataDirectory } = ctx.params;
  const lockFile = `${dataDirectory}/postmaster.pid`;
  const files = new Set([lockFile, ...paths.flatMap((path) => [path, `${path}_fsm`, directoryOf(path)])]);
  const options = { followLinks: false, timeoutMs };
  const statuses = await forEachPath(files, (path) => statusOf(userFiles(ctx), path, options));

  // A file system without birth times reports 0. No comparison with NaN is true.
  const birthOf = (path: string): number => statuses.get(path)?.bornAtMs || Number.NaN;

  const startMs = birthOf(lockFile);
  return paths.filter((path) => {
    const directoryMs = birthOf(directoryOf(path));
    // When any copying of the database's directory had surely ended: at the server's start, if the directory is older.
    const copiedMs = directoryMs <= startMs ? startMs : directoryMs + COPY_MS;
    return birthOf(path) > copiedMs && birthOf(path) > birthOf(`${path}_fsm`);
  });
}
