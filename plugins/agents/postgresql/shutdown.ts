// Stops the local server. A fast shutdown writes a checkpoint, and then waits for the standbys and for the archiver.

import { backoff, pollUntil } from "systole/sdk";
import { isArchiving } from "./archive/backlog.ts";
import { dequeue, enqueue, readQueue } from "./archive/queue.ts";
import { readControl } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { HUNG, SILENT_SINCE, sql, withShortestTimeouts } from "./session.ts";
import { stopStrayServer } from "./stray.ts";

const FAST = { signal: "SIGINT", to: "leader" } as const;
const IMMEDIATE = { signal: "SIGQUIT", to: "leader" } as const;
/** Replaces `killAfter` for a hung server, because waiting for it would only delay the failover. */
const HUNG_GRACE_MS = 3_000;
/** Share of the remaining time after which the server is killed, because a stop that times out gets the node fenced. */
const GRACE_SHARE = 0.8;
/** The default grace period of `daemon.stop`, which the node renews while the server saves data. */
const RENEWED_GRACE_MS = 5_000;
/**
 * The time for the archiver to finish its current file. An interrupted command may leave a part of that file in the
 * archive.
 */
const ARCHIVER_GRACE_MS = 3_000;
/** The time for consumers outside the cluster to get the last WAL, unless clients wait for the next primary. */
const CONSUMER_GRACE_MS = 5_000;
/**
 * The delay of a second SIGTERM. A process with a full socket blocks while it reports the first signal to its client.
 */
const RESIGNAL_MS = 100;
/** The title of a process with a connection names its peer: `HOST(PORT)` or `[local]`. */
const CONNECTED = "\\([0-9]+\\)|\\[local\\]";
const STEP_MS = 500;
const POLLING = backoff(5, 10);

/** Resolves with whether the server has exited within this time. */
type ExitWait = (timeoutMs: number) => Promise<boolean>;

/**
 * Empties the archiver's queue, except for the file that it is working on. Resolves with the files that were removed.
 */
async function truncateQueue(ctx: Ctx): Promise<readonly string[]> {
  for (;;) {
    const [current, ...rest] = await readQueue(ctx);
    await dequeue(ctx, rest);
    if (rest.length === 0 || (await readQueue(ctx)).includes(current ?? "")) return rest;
    // The archiver has finished its file, and may have begun the next one. Restore the queue and try again.
    await enqueue(ctx, rest);
  }
}

/** The pids of the server's processes with such a title. Undefined if they are not known. */
export async function findChildren(ctx: Ctx, title: string): Promise<readonly string[] | undefined> {
  const args = ["-f", "-P", `${(await ctx.daemon.adopt()).identity?.pid}`, title];
  const result = await ctx.run("pgrep", args, { allowFailure: true }).catch(() => undefined);
  return result?.code === 1 ? [] : (result?.stdout.match(/\d+/g) ?? undefined);
}

/**
 * The pids that send WAL to the cluster's own standbys. Undefined for a hung or silent server, where the query would
 * delay the stop.
 */
export async function standbySenders(ctx: Ctx): Promise<readonly string[] | undefined> {
  for (const key of [HUNG, SILENT_SINCE]) if ((await ctx.state.get(key)) !== undefined) return undefined;

  const names = (await ctx.cluster.nodes()).map(({ name }) => `'${name}'`).join(", ");
  const query = `SELECT pid FROM pg_stat_replication WHERE application_name = ANY (ARRAY[${names}]::name[])`;
  return (await sql(withShortestTimeouts(ctx), query)).split("\n");
}

/**
 * Terminates all connections but the `spared` pids. A shutdown waits for every consumer of WAL, even one that is
 * stalled or unreachable. By now the server accepts no connection, so none can come back.
 */
async function closeConnections(ctx: Ctx, exitsWithin: ExitWait, spared: readonly string[]): Promise<void> {
  const pids = (await findChildren(ctx, CONNECTED))?.filter((pid) => !spared.includes(pid)) ?? [];
  if (pids.length === 0) return;

  const terminate = () => ctx.run("kill", ["-TERM", ...pids], { user: ctx.params.user, allowFailure: true });
  await terminate();
  if (!(await exitsWithin(RESIGNAL_MS))) await terminate();
}

/** Ends a shutdown that has written its checkpoint, and leaves the archiver's backlog to the next primary. */
async function abandonArchiver(ctx: Ctx, exitsWithin: ExitWait): Promise<void> {
  const postponed = await truncateQueue(ctx);
  try {
    for (let waitMs = ARCHIVER_GRACE_MS; !(await exitsWithin(waitMs)); waitMs = STEP_MS) {
      if ((await findChildren(ctx, "walsender"))?.length !== 0) continue;
      ctx.log.warn("Interrupting the archiver. The next primary archives the rest.");
      return await ctx.daemon.stop(IMMEDIATE);
    }
  } finally {
    await enqueue(ctx, postponed);
  }
}

/**
 * Waits until the server has exited, or has made no progress for nearly `killAfter`; the caller's last stop adds
 * `RENEWED_GRACE_MS`. A shrinking queue of the archiver counts as progress. Connections other than the `spared` pids
 * are closed after a grace period. If the stop is urgent, they get none, and the archiver is abandoned once the
 * shutdown checkpoint is written.
 */
async function watchShutdown(
  ctx: Ctx,
  exitsWithin: ExitWait,
  isUrgent: boolean,
  spared?: readonly string[],
): Promise<void> {
  let lastLength = 0;
  const limitMs = Math.max(STEP_MS, ctx.params.killAfter - RENEWED_GRACE_MS);
  const consumerGraceMs = isUrgent ? 0 : Math.min(CONSUMER_GRACE_MS, limitMs - STEP_MS);
  for (let idleMs = 0; idleMs < limitMs; idleMs += STEP_MS) {
    if (await exitsWithin(STEP_MS)) return;
    if (spared !== undefined && idleMs >= consumerGraceMs) await closeConnections(ctx, exitsWithin, spared);
    if (!(await isArchiving(ctx))) continue;

    const { length } = await readQueue(ctx);
    if (isUrgent && length > 0 && (await readControl(ctx)).isShutDown) return await abandonArchiver(ctx, exitsWithin);
    if (length < lastLength) idleMs = 0;
    lastLength = length;
  }
}

function graceMs(ctx: Ctx, wantedMs: number): number {
  return Math.floor(Math.min(wantedMs, ctx.remainingMs() * GRACE_SHARE));
}

async function shutDownFast(ctx: Ctx, isUrgent: boolean, spared: readonly string[] | undefined): Promise<void> {
  let hasExited = false;
  const stopping = ctx.daemon.stop({ ...FAST, graceMs: graceMs(ctx, Number.MAX_SAFE_INTEGER) }).finally(() => {
    hasExited = true;
  });
  const exitsWithin: ExitWait = (timeoutMs) => pollUntil(ctx, { interval: POLLING, timeoutMs }, async () => hasExited);

  const escalate = async (): Promise<void> => {
    // A failed stop would fence the node.
    await watchShutdown(ctx, exitsWithin, isUrgent, spared).catch((error: unknown) =>
      ctx.log.warn(`The progress of the shutdown is not known: ${String(error)}`),
    );
    if (!hasExited) await ctx.daemon.stop(FAST);
  };
  await Promise.all([stopping, escalate()]);
}

/** Stops a primary that will be rewound. A shutdown checkpoint would remove the WAL that pg_rewind needs. */
export async function stopWithoutCheckpoint(ctx: Ctx): Promise<void> {
  await ctx.daemon.stop(IMMEDIATE);
}

/**
 * Stops the server, or the job that runs in its place. `isUrgent`: clients wait for the next primary, so the archiver's
 * backlog must not delay the stop. `spared`: the pids of the only connections that may delay it. Default: all.
 */
export async function stopServer(ctx: Ctx, isUrgent = true, spared?: readonly string[]): Promise<void> {
  const { daemon, params, state } = ctx;
  const isHung = (await state.get(HUNG)) !== undefined;
  const isAlive = (await daemon.adopt()).identity !== undefined;
  if (isAlive && !isHung) await shutDownFast(ctx, isUrgent, spared);
  else await daemon.stop({ ...FAST, graceMs: graceMs(ctx, isHung ? HUNG_GRACE_MS : params.killAfter) });

  await stopStrayServer(ctx, graceMs(ctx, params.killAfter));
  for (const key of [HUNG, SILENT_SINCE]) if ((await state.get(key)) !== undefined) await state.remove(key);
}
