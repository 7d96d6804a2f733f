// The worker processes of a server, and their listening sockets. A start is complete when a worker listens. After a reload the old workers go on
// taking requests for a moment, with the old configuration: the new one is in force when none of them listens any more.

import { AgentError, type Daemon, type ReadFiles, type Run } from "systole/sdk";

/** What an agent needs for this. */
export const WORKER_PERMISSIONS = { run: "ss -Hltnp", read: "/proc/*/task/*/children" } as const;

/** Pauses between two looks, which read the open files of all processes: they double. */
const FIRST_PAUSE_MS = 5;
const LONGEST_PAUSE_MS = 160;
/** Before the call's end, so much is left to say what was wrong. */
const LAST_WORD_MS = 500;
/** nginx retries a taken port for 2.5 s before it exits. A server that lives longer without a listening worker may have only Unix sockets. */
const BIND_WAIT_MS = 10_000;

interface Look {
  readonly daemon: Daemon;
  readonly fs: ReadFiles;
  readonly run: Run;
}

export interface Waiting extends Look {
  readonly remainingMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** A listening TCP socket, as `ss` shows it. */
interface Listener {
  /** `0.0.0.0`, `[::1]`; `*` for all addresses of both IP versions. */
  readonly host: string;
  readonly port: string;
  readonly pids: readonly string[];
  readonly program: string | undefined;
}

/** The server's processes, and all listeners of the machine. */
interface Sockets {
  readonly master: string;
  readonly workers: readonly string[];
  readonly listeners: readonly Listener[];
}

function listenerOf(line: string): Listener {
  const [, host = "", port = ""] = /(\S+):(\d+)\s/.exec(line) ?? [];
  return { host, port, pids: line.match(/(?<=pid=)\d+/g) ?? [], program: /\(\("([^"]*)"/.exec(line)?.[1] };
}

/** Undefined if the server does not run, or where this cannot be seen: without the program ss, for example. */
async function socketsOf({ daemon, fs, run }: Look): Promise<Sockets | undefined> {
  const { identity } = await daemon.adopt();
  if (identity === undefined) return undefined;
  const shown = await run("ss", ["-Hltnp"]).catch(() => undefined);
  // Read second, so that no worker that ss has seen is missing.
  const children = await fs.readText(`/proc/${identity.pid}/task/${identity.pid}/children`);
  if (shown === undefined || children === undefined) return undefined;
  const listeners = shown.stdout.split("\n").map(listenerOf);
  return { master: String(identity.pid), workers: children.trim().split(" "), listeners };
}

function listening({ workers, listeners }: Sockets): readonly string[] {
  return workers.filter((pid) => listeners.some(({ pids }) => pids.includes(pid)));
}

/** Pids of the workers that take connections over TCP. None where this cannot be seen. */
export async function listeningWorkers(look: Look): Promise<ReadonlySet<string>> {
  const sockets = await socketsOf(look);
  return new Set(sockets === undefined ? [] : listening(sockets));
}

function covers(wide: string, narrow: string): boolean {
  return wide === narrow || wide === "*" || wide === (narrow.startsWith("[") ? "[::]" : "0.0.0.0");
}

/** With SO_REUSEPORT, which HAProxy sets by default, a second server binds without an error, and the two share the connections. */
function refuseSharedPort({ master, workers, listeners }: Sockets): void {
  const isOwn = ({ pids }: Listener): boolean => pids.some((pid) => pid === master || workers.includes(pid));
  const own = listeners.filter(isOwn);
  const overlaps = ({ host, port }: Listener): boolean =>
    own.some((one) => one.port === port && (covers(one.host, host) || covers(host, one.host)));
  const other = listeners.find((one) => !isOwn(one) && overlaps(one));
  if (other === undefined) return;
  const who = other.program === undefined ? "another process" : `${other.program} (pid ${other.pids[0]})`;
  throw new AgentError(
    "generic",
    `${other.host}:${other.port} is already in use by ${who}, which this resource did not start. Stop that server, and disable its systemd unit.`,
  );
}

/**
 * Waits until a worker listens, and fails if another server has one of its ports too. A worker listens only when all ports are bound; until then an
 * answer may be another server's. False if that was not seen: the server has ended, has no such workers, or its sockets are not visible.
 */
export async function untilListening(look: Waiting): Promise<boolean> {
  let waitedMs = 0;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    const sockets = await socketsOf(look);
    if (sockets === undefined) return false;
    const isListening = listening(sockets).length > 0;
    if (isListening || waitedMs >= BIND_WAIT_MS || look.remainingMs() < pauseMs + 2 * LAST_WORD_MS) {
      refuseSharedPort(sockets);
      return isListening;
    }
    await look.sleep(pauseMs);
    waitedMs += pauseMs;
  }
}

/** Waits until none of the `old` workers takes connections. */
export async function untilReplaced(old: ReadonlySet<string>, look: Waiting): Promise<void> {
  for (let pauseMs = FIRST_PAUSE_MS; old.size > 0; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    const current = await listeningWorkers(look);
    if (![...old].some((pid) => current.has(pid))) return;
    if (look.remainingMs() < pauseMs + LAST_WORD_MS)
      throw new AgentError("generic", "It still runs with its old configuration. Its error log says why.");
    await look.sleep(pauseMs);
  }
}
