// Detects a hung, failed or full disk below a database, which still answers from its memory. The probe sets the access
// time of each directory and flushes that, so it creates no file and works on a full disk.

import {
  type BaseContext,
  isAgentError,
  matchesSchema,
  type ProbeFailure,
  parseJson,
  type Static,
  type SystemCalls,
  systemCalls,
  Type,
} from "systole/sdk";

/** A database's directories may be anywhere. */
export const DISK_PERMISSIONS = { read: "status /**", write: "flush /**" } as const;

/** With less free space, a disk counts as full. */
export const FULL_BELOW_BYTES = 1024 * 1024;
/** State key for the last probe. */
const DISK_PROBE = "disk-probe";
/** Monitors that follow each other closely share one successful probe. */
const PROBE_INTERVAL_MS = 5_000;
/** The timeout of a probe: `ms`, but at most this `share` of the call's remaining time. */
const PROBE_TIMEOUT = { ms: 5_000, share: 1 / 6 };
/**
 * A hang may cause a failover after this time. It is longer than the freeze for a snapshot, and than the failover of a
 * storage path or an NFS server.
 */
const MAX_HANG_MS = 120_000;
/** The errors that show a failed disk. A full disk, a missing path, a denial and a read-only mount do not. */
const DISK_ERRORS: Readonly<Record<string, string>> = {
  EIO: "Input/output error",
  ENOTCONN: "Transport endpoint is not connected",
  EUCLEAN: "Structure needs cleaning",
};

const Probe = Type.Object({
  checkedMs: Type.Number(),
  /** For how long monitors have seen no probe complete. */
  hungMs: Type.Optional(Type.Number()),
  /** The message of a probe that has failed because of the disk. */
  error: Type.Optional(Type.String()),
  /** A directory whose disk is full. */
  fullPath: Type.Optional(Type.String()),
});
type Probe = Static<typeof Probe>;
type Fault = Pick<Probe, "error">;

type Ctx = BaseContext<{ readonly user?: string }> & { readonly fs: Partial<SystemCalls> };

export interface HungDisk {
  readonly detail: "disk hangs" | "disk fails";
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

/**
 * The warning if the last probe found a full disk. That fails no monitor: a restart frees nothing, and the other nodes
 * hold the same data.
 */
export async function fullDiskProblem(ctx: Ctx): Promise<string | undefined> {
  const { fullPath } = await lastProbe(ctx);
  return fullPath && `The disk of ${fullPath} is full. Free disk space.`;
}

/** The space that the service's user may still use, for each of these directories. */
export async function freeBytesOf(ctx: Ctx, paths: readonly string[]): Promise<number[]> {
  const files = systemCalls(ctx, ctx.params.user);
  return await Promise.all(paths.map((path) => files.freeBytes(path)));
}

async function findFullDisk(ctx: Ctx, paths: readonly string[]): Promise<Pick<Probe, "fullPath">> {
  // A directory may be missing.
  const free = await freeBytesOf(ctx, paths).catch(() => []);
  const fullPath = paths[free.findIndex((bytes) => bytes < FULL_BELOW_BYTES)];
  return fullPath === undefined ? {} : { fullPath };
}

function diskErrorOf({ path, step, systemCode }: ProbeFailure): string | undefined {
  // Only an aborted journal refuses a flush.
  const text = step === "flush" && systemCode === "EROFS" ? "Read-only file system" : DISK_ERRORS[systemCode];
  return text && `cannot ${step} ${path}: ${text}`;
}

/** Undefined if the probe completes in time, without an error of the disk. */
async function probe(ctx: Ctx, paths: readonly string[]): Promise<Fault | undefined> {
  const timeoutMs = Math.ceil(Math.min(PROBE_TIMEOUT.ms, ctx.remainingMs() * PROBE_TIMEOUT.share));
  try {
    const failures = await systemCalls(ctx, ctx.params.user).probeWrites(paths, { timeoutMs });
    const [error] = failures.flatMap((failure) => diskErrorOf(failure) ?? []);
    return error === undefined ? undefined : { error };
  } catch (error) {
    if (!isAgentError(error) || error.denied || ctx.signal.aborted) throw error;
    // A probe that cannot start says nothing about the disk.
    return error.systemCode === "ETIMEDOUT" ? {} : undefined;
  }
}

/**
 * Probes the disks of `paths`, and returns undefined if they work. A monitor calls this before anything that would hang
 * with the disk. `isSuspect`: the server has just failed to answer, so a recent success does not count.
 */
export async function findHungDisk(
  ctx: Ctx,
  paths: readonly string[],
  isSuspect = false,
): Promise<HungDisk | undefined> {
  const last = await lastProbe(ctx);
  const ageMs = () => Math.abs(Date.now() - last.checkedMs);
  if (paths.length === 0 || (last.hungMs === undefined && !isSuspect && ageMs() < PROBE_INTERVAL_MS)) return undefined;

  const fault = await probe(ctx, paths);
  // Add the time since the last failed probe. A gap above `MAX_HANG_MS` is a pause of the monitors or a step of the
  // clock, and restarts the count.
  const hungMs = last.hungMs === undefined || ageMs() > MAX_HANG_MS ? 0 : last.hungMs + ageMs();
  const next: Probe = { checkedMs: Date.now(), ...(fault ? { ...fault, hungMs } : await findFullDisk(ctx, paths)) };
  await ctx.state.set(DISK_PROBE, JSON.stringify(next), { lazy: true });
  if (fault === undefined) return undefined;

  const advice = "Check the storage, and the kernel's messages (dmesg).";
  // Unlike a freeze, a repeated error does not end by itself.
  if (fault.error !== undefined)
    return {
      detail: "disk fails",
      problem: `A disk fails: ${fault.error}. ${advice}`,
      isOverdue: last.error !== undefined && hungMs >= PROBE_INTERVAL_MS,
    };

  const problem = `A disk hangs or is frozen: a write to ${paths.join(" or ")} does not complete. ${advice}`;
  return { detail: "disk hangs", problem, isOverdue: hungMs >= MAX_HANG_MS };
}
