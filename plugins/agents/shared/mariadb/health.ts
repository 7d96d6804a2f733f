// Judges a running server: its disks, its answer, and whether clients and other nodes could use it.

import { findHungDisk } from "../disks.ts";
import { checkTimeMs, type Health } from "../http.ts";
import { readListeners } from "../workers.ts";
import type { Ctx } from "./manifest.ts";
import { ping } from "./server.ts";
import { runningLayout } from "./settings.ts";

/** State key for the pid of a server that was seen to listen on the network. Its addresses never change. */
const LISTENING_PID = "listening-pid";

const ONLY_LOCAL =
  "Clients on other machines cannot connect. Set bind-address = * in the option file, without skip-networking, and restart the resource. If all clients are local, set localClients=true.";
const LOG_NAMED_BY_HOST =
  "The binary log is named after this host, so crash recovery on another node would not find it. Give log_bin a name in the option file.";

/** False if the sockets are not visible. */
async function isUnreachable({ params, remainingMs, run, state }: Ctx, pid: string): Promise<boolean> {
  if (params.localClients || (await state.get(LISTENING_PID)) === pid) return false;

  const all = await readListeners((program, args) => run(program, args, { timeoutMs: remainingMs() / 4 }));
  if (all === undefined) return false;

  const hosts = all.filter(({ pids }) => pids.includes(pid)).map(({ host }) => host);
  if (hosts.length === 0) return all.every(({ port, pids }) => port === "" || pids.length > 0);
  if (hosts.every((host) => /^(127\.|\[::1\]|\[::ffff:127\.)/.test(host))) return true;

  await state.set(LISTENING_PID, pid, { lazy: true });
  return false;
}

export async function serverHealth(ctx: Ctx, pid: number): Promise<Health> {
  const layout = await runningLayout(ctx);
  // Always probed anew, so that a server is not restarted for a disk that has just begun to hang.
  const disk = await findHungDisk(ctx, layout.directories, true);
  if (disk?.isOverdue) return { failed: disk.problem };
  if (disk !== undefined) return { state: "running", detail: "disk hangs", degraded: disk.problem };

  const health = await ping(ctx, layout.socket, checkTimeMs(ctx.remainingMs()));
  if (health !== "running") return health;

  if (await isUnreachable(ctx, `${pid}`)) return { state: "running", detail: "local only", degraded: ONLY_LOCAL };
  return layout.isLogNamedByHost ? { state: "running", degraded: LOG_NAMED_BY_HOST } : "running";
}
