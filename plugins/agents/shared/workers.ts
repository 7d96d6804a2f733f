// Tracks the worker processes of a server and their listening sockets. A start is complete when a worker listens. A
// reload is complete when no old worker listens any more, because those briefly keep accepting requests with the old
// configuration.

import { AgentError, backoff, type Daemon, type FileReader, pollUntil, type Run } from "systole/sdk";

export const WORKER_PERMISSIONS = { run: "ss -Hltnp", read: "/proc/*/task/*/children" } as const;

/** Polling slows down, because each poll reads the open files of all processes. */
const BACKOFF = backoff(5, 160);
/** Time reserved for reporting an error before the deadline. */
const REPORT_RESERVE_MS = 500;
/**
 * nginx retries a taken port for 2.5 s before it exits. A server that lives longer without a listening worker may have
 * only Unix sockets.
 */
const BIND_WAIT_MS = 10_000;

export interface PollingDeps {
  readonly daemon: Daemon;
  readonly fs: FileReader;
  readonly run: Run;
  readonly remainingMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** A listening TCP socket, as `ss` shows it. */
export interface Listener {
  /** `0.0.0.0`, `[::1]`; `*` for all addresses of both IP versions. */
  readonly host: string;
  readonly port: string;
  readonly pids: readonly string[];
  readonly program: string | undefined;
  /** Connections are waiting to be accepted. */
  readonly hasQueue?: boolean;
}

/** The server's processes, and all listeners of the machine. */
export interface Sockets {
  readonly master: string;
  readonly workers: readonly string[];
  readonly listeners: readonly Listener[];
}

function listenerOf(line: string): Listener {
  const [, host = "", port = ""] = /(\S+):(\d+)\s/.exec(line) ?? [];
  const pids = line.match(/(?<=pid=)\d+/g) ?? [];
  return { host, port, pids, program: /\(\("([^"]*)"/.exec(line)?.[1], hasQueue: /^LISTEN\s+[1-9]/.test(line) };
}

/** All TCP listeners of the machine. Undefined without `ss`. */
export async function readListeners(run: Run): Promise<readonly Listener[] | undefined> {
  return (await run("ss", ["-Hltnp"]).catch(() => undefined))?.stdout.split("\n").map(listenerOf);
}

/** Undefined if the server is not running or its sockets are not visible, as without `ss`. */
export async function socketsOf({ daemon, fs, run }: PollingDeps): Promise<Sockets | undefined> {
  const { identity } = await daemon.adopt();
  if (identity === undefined) return undefined;
  const listeners = await readListeners(run);
  // Read second, so that no worker that ss has seen is missing.
  const children = await fs.readText(`/proc/${identity.pid}/task/${identity.pid}/children`);
  if (listeners === undefined || children === undefined) return undefined;
  return { master: String(identity.pid), workers: children.trim().split(" "), listeners };
}

/** Pids of the workers that accept TCP connections. */
export function listening({ workers, listeners }: Sockets): readonly string[] {
  return workers.filter((pid) => listeners.some(({ pids }) => pids.includes(pid)));
}

/** Whether a listener on the address `wide` also accepts connections to `narrow`. */
export function covers(wide: string, narrow: string): boolean {
  return wide === narrow || wide === "*" || wide === (narrow.startsWith("[") ? "[::]" : "0.0.0.0");
}

export function overlap(one: string, other: string): boolean {
  return covers(one, other) || covers(other, one);
}

export function isOwn({ master, workers }: Sockets, { pids }: Listener): boolean {
  return pids.some((pid) => pid === master || workers.includes(pid));
}

export function formatPortInUse({ host, port, pids, program }: Listener): string {
  const who = program === undefined ? "another process" : `${program} (pid ${pids[0]})`;
  return `${host}:${port} is already in use by ${who}, which this resource did not start. Stop that server and disable its systemd unit, or use another port.`;
}

/**
 * Another server's listener on a port of this one. With SO_REUSEPORT, which HAProxy sets by default, both bind without
 * an error and share the connections.
 */
export function sharedPort(sockets: Sockets | undefined): Listener | undefined {
  if (sockets === undefined) return undefined;
  const own = sockets.listeners.filter((one) => isOwn(sockets, one));
  return sockets.listeners.find(
    (other) => !own.includes(other) && own.some(({ host, port }) => port === other.port && overlap(host, other.host)),
  );
}

/**
 * Waits until a worker listens, which means that all ports are bound; before that, a response may come from another
 * server. Resolves with the last reading, even if no worker listens. Undefined if the server has exited or its sockets
 * are not visible.
 */
export async function untilListening(deps: PollingDeps): Promise<Sockets | undefined> {
  let sockets: Sockets | undefined;
  await pollUntil(deps, { interval: BACKOFF }, async (waitedMs) => {
    sockets = await socketsOf(deps);
    if (sockets === undefined || listening(sockets).length > 0) return true;
    return waitedMs >= BIND_WAIT_MS || deps.remainingMs() < BACKOFF(waitedMs) + 2 * REPORT_RESERVE_MS;
  });
  return sockets;
}

/**
 * Waits until only new workers accept connections. It is not enough that the `old` ones have stopped listening: an
 * HAProxy that cannot bind pauses them for some seconds, and then resumes them. So a new worker must listen, or the old
 * ones must have exited, or no worker must have listened for `BIND_WAIT_MS`.
 */
export async function untilReplaced(old: readonly string[], deps: PollingDeps): Promise<void> {
  // For how long no worker has listened.
  let silentMs = 0;
  if (old.length === 0) return;
  await pollUntil(deps, { interval: BACKOFF }, async (waitedMs) => {
    const sockets = await socketsOf(deps);
    // The caller reports the exit.
    if (sockets === undefined && (await deps.daemon.adopt()).identity === undefined) return true;

    const current = sockets === undefined ? [] : listening(sockets);
    const isOld = current.some((pid) => old.includes(pid));
    const haveEnded = sockets !== undefined && !sockets.workers.some((pid) => old.includes(pid));
    if (!isOld && (current.length > 0 || haveEnded || silentMs >= BIND_WAIT_MS)) return true;

    // Old workers that listen again after a silence have been resumed.
    if ((isOld && silentMs > 0) || deps.remainingMs() < BACKOFF(waitedMs) + REPORT_RESERVE_MS)
      throw new AgentError(
        "generic",
        "It still runs with its old configuration, probably because it cannot bind an address. Its error log says why.",
      );
    if (sockets !== undefined && !isOld) silentMs += BACKOFF(waitedMs);
    return false;
  });
}
