// Detects a hung disk below a database, which still answers from its memory. The probe sets the access time of each
// directory and flushes that, so it creates no file and works on a full disk.

import {
  type BaseContext,
  backoff,
  isAgentError,
  matchesSchema,
  parseJson,
  pollUntil,
  type ReadFiles,
  type Spawn,
  type Static,
  Type,
} from "systole/sdk";

export const DISK_PERMISSIONS = { run: ["touch -c -a -- ...", "sync -- ..."], read: "/proc/*/stat" } as const;

/** State key for the last probe. */
const DISK_PROBE = "disk-probe";
/** Monitors that follow each other closely share one successful probe. */
const PROBE_INTERVAL_MS = 5_000;
/** For each program of a probe, and its largest share of the call's remaining time. */
const PROBE_TIMEOUT = { ms: 5_000, share: 1 / 6 };
/** A process that outlives SIGKILL by this time is blocked in the kernel. */
const KILL_TIMEOUT_MS = 200;
/** Longer than the freeze for a snapshot, and than the failover of a storage path or an NFS server. */
const MAX_HANG_MS = 120_000;
const POLLING = backoff(2, 100);

const Probe = Type.Object({
  checkedMs: Type.Number(),
  /** For how long monitors have seen no probe complete. */
  hungMs: Type.Optional(Type.Number()),
  /** A process of the probe that could not be killed. It exits when the disk responds. */
  blockedPid: Type.Optional(Type.Integer()),
});
type Probe = Static<typeof Probe>;
type Timeout = Pick<Probe, "blockedPid">;

type Ctx = BaseContext<{ readonly user?: string }> & { readonly spawn: Spawn; readonly fs: ReadFiles };

export interface HungDisk {
  readonly problem: string;
  /** It has lasted long enough for a failover. The stop will probably hang too, and get the node fenced. */
  readonly isOverdue: boolean;
}

async function lastProbe({ state }: Ctx): Promise<Probe> {
  const stored = parseJson(await state.get(DISK_PROBE));
  return matchesSchema(Probe, stored) ? stored : { checkedMs: Number.NEGATIVE_INFINITY };
}

/** The result of the last probe, for a call that has no time for another. */
export async function wasDiskHung(ctx: Ctx): Promise<boolean> {
  return (await lastProbe(ctx)).hungMs !== undefined;
}

/** Undefined if the program exits in time. Even an error is a response of the disk. */
async function timeoutOf(ctx: Ctx, program: string, args: readonly string[]): Promise<Timeout | undefined> {
  const { user } = ctx.params;
  const child = await ctx.spawn(program, args, user === undefined ? {} : { user });
  let hasExited = false;
  void Promise.allSettled([child.wait()]).then(() => {
    hasExited = true;
  });
  await Promise.allSettled([child.stdin.end()]);

  const exitsWithin = (timeoutMs: number) => pollUntil(ctx, { interval: POLLING, timeoutMs }, async () => hasExited);
  if (await exitsWithin(Math.min(PROBE_TIMEOUT.ms, ctx.remainingMs() * PROBE_TIMEOUT.share))) return undefined;

  await child.kill("SIGKILL");
  return (await exitsWithin(KILL_TIMEOUT_MS)) ? {} : { blockedPid: child.pid };
}

/** A blocked probe stands in for the next, so that none pile up, and a slow disk can complete it. */
async function probe(ctx: Ctx, paths: readonly string[], blockedPid: number | undefined): Promise<Timeout | undefined> {
  if (blockedPid !== undefined) {
    const stat = await ctx.fs.readText(`/proc/${blockedPid}/stat`);
    return /^\d+ \((touch|sync)\) [^Z]/.test(stat ?? "") ? { blockedPid } : undefined;
  }

  const operands = ["--", ...paths];
  return (await timeoutOf(ctx, "touch", ["-c", "-a", ...operands])) ?? (await timeoutOf(ctx, "sync", operands));
}

/**
 * A monitor calls this before anything that would hang with the disk. `isSuspect`: the server has just failed to answer,
 * so a recent success does not count.
 */
export async function findHungDisk(
  ctx: Ctx,
  paths: readonly string[],
  isSuspect = false,
): Promise<HungDisk | undefined> {
  const last = await lastProbe(ctx);
  const ageMs = () => Math.abs(Date.now() - last.checkedMs);
  if (paths.length === 0 || (last.hungMs === undefined && !isSuspect && ageMs() < PROBE_INTERVAL_MS)) return undefined;

  // A probe that cannot start says nothing about the disk.
  const timeout = await probe(ctx, paths, last.blockedPid).catch((error: unknown) => {
    if (!isAgentError(error) || error.denied || ctx.signal.aborted) throw error;
    return undefined;
  });
  // A longer gap is a pause of the monitors or a step of the clock.
  const hungMs = last.hungMs === undefined || ageMs() > MAX_HANG_MS ? 0 : last.hungMs + ageMs();
  const next: Probe = { checkedMs: Date.now(), ...(timeout && { ...timeout, hungMs }) };
  await ctx.state.set(DISK_PROBE, JSON.stringify(next), { lazy: true });
  if (timeout === undefined) return undefined;

  const problem = `A disk hangs or is frozen: a write to ${paths.join(" or ")} does not complete. Check the storage, and the kernel's messages (dmesg).`;
  return { problem, isOverdue: hungMs >= MAX_HANG_MS };
}
