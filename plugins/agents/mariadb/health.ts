// The monitor of a running MariaDB server: checks its disks, pings it, and checks that clients can reach it.

import { findHungDisk, fullDiskProblem } from "../shared/disks.ts";
import { checkTimeMs, type Health } from "../shared/http.ts";
import { whyUnreachable } from "../shared/reachability.ts";
import { recordDataDirectory } from "./data-directory.ts";
import type { Ctx } from "./manifest.ts";
import { externalTables } from "./paths.ts";
import { ping } from "./server.ts";
import { LAYOUT, type Layout, runningLayout } from "./settings.ts";

const BIND_REMEDY = "Set bind-address = * in the option file, without skip-networking, and restart the resource.";
const LOG_NAMED_BY_HOST =
  "The binary log is named after this host, so crash recovery on another node would not find it. Give log_bin a name in the option file.";
/** Bounds the work of a probe. */
const MAX_TABLE_DIRECTORIES = 64;

/**
 * Stores the directories of tables outside the data directory, for the next disk probe. That probe cannot search for
 * them itself, because the search would hang with the disk.
 */
async function recordTableDirectories(ctx: Ctx, layout: Layout): Promise<void> {
  const timeoutMs = checkTimeMs(ctx.remainingMs()) / 8;
  const tables = await externalTables(ctx, layout.dataDirectory, { timeoutMs }).catch(() => undefined);
  if (tables === undefined) return;

  const tableDirectories = [...new Set(tables.map(({ directory }) => directory))].slice(0, MAX_TABLE_DIRECTORIES);
  await ctx.state.set(LAYOUT, JSON.stringify({ ...layout, tableDirectories }), { lazy: true });
}

export async function serverHealth(ctx: Ctx): Promise<Health> {
  const layout = await runningLayout(ctx);
  // `true` forces a probe at each monitor, so that a server is not restarted for a disk that has just begun to hang.
  const disk = await findHungDisk(ctx, [...layout.directories, ...(layout.tableDirectories ?? [])], true);
  if (disk?.isOverdue) return { failed: disk.problem };
  if (disk !== undefined) return { state: "running", detail: disk.detail, degraded: disk.problem };

  const health = await ping(ctx, layout.socket, checkTimeMs(ctx.remainingMs()));
  if (typeof health === "object" && "failed" in health) return health;

  await recordDataDirectory(ctx, layout);
  await recordTableDirectories(ctx, layout);
  const full = await fullDiskProblem(ctx);
  if (full !== undefined) return { state: "running", detail: "disk full", degraded: full };
  if (health !== "running") return health;

  const problem = await whyUnreachable(ctx);
  if (problem !== undefined) return { state: "running", degraded: `${problem} ${BIND_REMEDY}` };
  return layout.isLogNamedByHost ? { state: "running", degraded: LOG_NAMED_BY_HOST } : "running";
}
