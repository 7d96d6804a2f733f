// Recognises the file of a table that was lost, and that replay has created again before any scan could miss it. The
// server creates a table's file before its free space map, so one that is younger than its map is not the original.

import type { Ctx } from "../parameters.ts";

/** A new database may be a copy of a directory, whose files appear in any order. */
const COPY_S = 3_600;

const directoryOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));

/** `paths`: tables with empty pages, which a sound one has too until the server has written them. May time out. */
export async function recreatedFiles(ctx: Ctx, paths: readonly string[], timeoutMs: number): Promise<string[]> {
  if (paths.length === 0) return [];

  const { dataDirectory, user } = ctx.params;
  const lockFile = `${dataDirectory}/postmaster.pid`;
  const files = new Set([lockFile, ...paths.flatMap((path) => [path, `${path}_fsm`, directoryOf(path)])]);
  const options = { user, allowFailure: true, timeoutMs };
  const result = await ctx.run("stat", ["-c", "%.3W:%n", ...files], options);

  // A file system without birth times reports 0. No comparison with NaN is true.
  const rows = result.stdout.matchAll(/^([1-9]\d*)[.,](\d{3}):(.+)/gm);
  const births = new Map([...rows].map(([, seconds, fraction, path]) => [path, Number(`${seconds}.${fraction}`)]));
  const birthOf = (path: string): number => births.get(path) ?? Number.NaN;

  const startS = birthOf(lockFile);
  return paths.filter((path) => {
    const directoryS = birthOf(directoryOf(path));
    const copiedS = directoryS <= startS ? startS : directoryS + COPY_S;
    return birthOf(path) > copiedS && birthOf(path) > birthOf(`${path}_fsm`);
  });
}
