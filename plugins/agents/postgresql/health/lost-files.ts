// Remembers the relation files that a standby has lost. The next write to such a relation makes replay create its file
// again, with empty pages, and a scan can tell that from a sound one only for a while.

import { forEachPath, statusOf } from "../../shared/file-queries.ts";
import type { Ctx } from "../parameters.ts";
import { userFiles } from "../user-files.ts";

/** State key: paths, one in each line. */
const LOST_FILES = "lost-files";
const MAX_REMEMBERED = 16;

/**
 * By resource: lost files that are not in the state yet. A file survey (`paths`) cannot write state, so the next
 * monitor stores what the survey has found.
 */
const unstored = new Map<string, readonly string[]>();

async function lostFiles({ resource, state }: Ctx): Promise<string[]> {
  const stored = (await state.get(LOST_FILES))?.split("\n") ?? [];
  return [...new Set([...stored, ...(unstored.get(resource) ?? [])])].slice(-MAX_REMEMBERED);
}

export async function noteLostFiles(ctx: Ctx, paths: readonly string[]): Promise<void> {
  const known = await lostFiles(ctx);
  const added = paths.filter((path) => !known.includes(path));
  if (added.length > 0) unstored.set(ctx.resource, [...known, ...added]);
}

/** True if there was something to store. */
export async function storeLostFiles(ctx: Ctx): Promise<boolean> {
  const noted = unstored.get(ctx.resource);
  if (noted === undefined) return false;

  await ctx.state.set(LOST_FILES, (await lostFiles(ctx)).join("\n"));
  if (unstored.get(ctx.resource) === noted) unstored.delete(ctx.resource);
  return true;
}

export async function forgetLostFiles({ resource, state }: Ctx): Promise<void> {
  unstored.delete(resource);
  await state.remove(LOST_FILES);
}

/**
 * The lost files that have content again, because replay has recreated them. The file of a dropped or rebuilt relation
 * stays absent.
 */
export async function refilledFiles(ctx: Ctx, timeoutMs: number): Promise<string[]> {
  const { dataDirectory } = ctx.params;
  const paths = (await lostFiles(ctx)).filter((path) => path.startsWith(`${dataDirectory}/`));
  if (paths.length === 0) return [];

  const options = { followLinks: false, timeoutMs };
  const statuses = await forEachPath(paths, (path) => statusOf(userFiles(ctx), path, options)).catch(() => undefined);
  return statuses === undefined ? paths : paths.filter((path) => (statuses.get(path)?.sizeBytes ?? 0) > 0);
}
