// Tells a server that is out of connections from one that is broken. Both drop a new connection, or leave it waiting.

import { pollUntil, type Run, type Symptom } from "systole/sdk";
import { isOwn, type PollingDeps, socketsOf } from "./workers.ts";

export const CLIENTS_COMMAND = "ss -Htn state established sport = :*";
export const WORKER_FILES = ["/proc/*/stat", "/proc/*/wchan"] as const;

/** Workers are sampled repeatedly, because one that serves clients waits for events only now and then. */
const SAMPLING = { interval: 10, timeoutMs: 200 };
/** The kernel function in which an event loop sleeps. It is `0` on a kernel without symbol names. */
const EVENT_WAIT = /ep_poll|epoll|^0$/;

/** Whether one of these local ports has connections. False without `ss`. */
export async function hasClients(run: Run, ports: readonly string[]): Promise<boolean> {
  for (const port of new Set(ports)) {
    const shown = await run("ss", ["-Htn", "state", "established", "sport", "=", `:${port}`]).catch(() => undefined);
    if (shown !== undefined && shown.stdout.trim() !== "") return true;
  }
  return false;
}

async function waitsForEvents({ fs }: PollingDeps, pid: string): Promise<boolean> {
  const stat = (await fs.readText(`/proc/${pid}/stat`)) ?? "";
  const isAsleep = stat.charAt(stat.lastIndexOf(")") + 2) === "S";
  return isAsleep && EVENT_WAIT.test((await fs.readText(`/proc/${pid}/wchan`)) ?? "0");
}

/**
 * Whether a server with event-driven workers is out of connections. At its limit, nginx drops new connections while it
 * holds others. HAProxy leaves them in the kernel's queue, as a frozen server does, but its workers still reach their
 * event loop.
 */
export async function areWorkersFull(deps: PollingDeps, symptom: Symptom): Promise<boolean> {
  const sockets = await socketsOf(deps);
  if (sockets === undefined) return false;

  const own = sockets.listeners.filter((listener) => isOwn(sockets, listener));
  const ports = own.map(({ port }) => port);
  if (symptom === "dropped") return await hasClients(deps.run, ports);
  if (!own.some(({ hasQueue }) => hasQueue)) return false;

  const unseen = new Set(sockets.workers);
  return await pollUntil(deps, SAMPLING, async () => {
    for (const pid of unseen) if (await waitsForEvents(deps, pid)) unseen.delete(pid);
    return unseen.size === 0;
  });
}
