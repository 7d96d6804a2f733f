// Tells whether the pid in a lock file is still a server's. PostgreSQL only asks whether it can signal that pid, so
// after a crash any process or thread of its user can keep it from starting.

import { identityOf, textOf } from "../shared/file-queries.ts";
import type { Ctx } from "./parameters.ts";
import { userFiles } from "./user-files.ts";

/**
 * What the process in a lock file is. `server`: a server on this data. `other-server`: a server on other data.
 * `unknown`: perhaps a server, but its working directory is unreadable. `unrelated`: another program, or a zombie.
 */
export type Holder = "server" | "other-server" | "unknown" | "unrelated" | "exited";

export async function holderOf(ctx: Ctx, pid: string): Promise<Holder> {
  // Unlike the working directory, the status is readable for every process.
  const status = await ctx.fs.readText(`/proc/${pid}/status`).catch(() => "");
  if (status === undefined) return "exited";
  const name = /^Name:\s*(.*)$/m.exec(status)?.[1];
  if (name !== undefined && (!/(postgres|postmaster)$/.test(name) || /^State:\s*Z/m.test(status))) return "unrelated";

  // A server's working directory is its data directory.
  const directory = await identityOf(userFiles(ctx), `/proc/${pid}/cwd`);
  const data = await identityOf(userFiles(ctx), ctx.params.dataDirectory);
  if (directory === undefined || data === undefined) return "unknown";
  return directory === data ? "server" : "other-server";
}

async function lockOf(ctx: Ctx, file: string): Promise<{ pid: string; holder: Holder } | undefined> {
  // A single-user server writes its pid as a negative number.
  const pid = /^-?(\d+)/.exec(await textOf(userFiles(ctx), file))?.[1];
  return pid === undefined ? undefined : { pid, holder: await holderOf(ctx, pid) };
}

/**
 * The environment in which a server disregards a stale pid in its lock files. pg_ctl sets this variable for the same
 * purpose. No lock is removed here: the server still refuses if a process holds the old shared memory, or if another
 * server has taken the lock meanwhile.
 */
export async function staleLockEnvironment(ctx: Ctx): Promise<Readonly<Record<string, string>>> {
  const { dataDirectory, socket, port } = ctx.params;
  const ofData = await lockOf(ctx, `${dataDirectory}/postmaster.pid`);
  if (ofData?.holder === "unrelated" || ofData?.holder === "other-server") return { PG_GRANDPARENT_PID: ofData.pid };

  // The socket's lock has the same pid, unless the data was replaced. A server on other data may own it.
  const ofSocket = await lockOf(ctx, `${socket}/.s.PGSQL.${port}.lock`);
  if (ofSocket?.holder === "unrelated") return { PG_GRANDPARENT_PID: ofSocket.pid };

  // Name a pid that is free, too: another process can take it before the server looks.
  const free = [ofData, ofSocket].find((lock) => lock?.holder === "exited");
  return free === undefined ? {} : { PG_GRANDPARENT_PID: free.pid };
}
