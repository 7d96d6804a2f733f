// Decides whether a standby could serve clients as the primary: it is sound, damaged or unreachable. Monitors scan for
// damaged files and store the result, because an election has no time for a scan.

import { matchesSchema, parseJson, type Run, Type } from "systole/sdk";
import { reinitCommand } from "../../shared/replication/advice.ts";
import type { Condition } from "../../shared/replication/peers.ts";
import type { Ctx } from "../parameters.ts";
import type { Reading } from "../reading.ts";
import { accessProblem } from "./access.ts";
import { findDamage } from "./damage.ts";
import { storeLostFiles } from "./lost-files.ts";

/** State key: the last `Scan`. It outlives a restart, but not a new copy. */
export const DAMAGE_SCAN = "damage-scan";
const SCAN_INTERVAL_MS = 60_000;
/** The interval after damage was found. It is shorter, so that a repair shows soon. */
const RETRY_INTERVAL_MS = 15_000;

const Scan = Type.Object({
  endedMs: Type.Number(),
  /** The first damaged file. */
  path: Type.Optional(Type.String()),
  uncheckedCount: Type.Integer(),
});

async function lastScan({ state }: Ctx) {
  const scan = parseJson(await state.get(DAMAGE_SCAN));
  return matchesSchema(Scan, scan) ? scan : { endedMs: 0, uncheckedCount: 0 };
}

/**
 * Scans for damage at intervals, and at once after a file was found lost. A primary scans at intervals only while it
 * has damage from before its promotion.
 */
export async function scanIfDue(ctx: Ctx, { isPrimary }: Reading): Promise<void> {
  const last = await lastScan(ctx);
  const hasNews = await storeLostFiles(ctx);
  if (isPrimary && last.path === undefined && !hasNews) return;

  const intervalMs = last.path === undefined ? SCAN_INTERVAL_MS : RETRY_INTERVAL_MS;
  if (!hasNews && Math.abs(Date.now() - last.endedMs) < intervalMs) return;

  // A slow scan must not make the monitor time out.
  const reservedMs = Math.min(ctx.remainingMs(), SCAN_INTERVAL_MS) / 2;
  const run: Run = (program, args, options) => {
    const timeoutMs = Math.min(options?.timeoutMs ?? reservedMs, ctx.remainingMs() - reservedMs);
    return ctx.run(program, args, { ...options, timeoutMs: Math.max(1, Math.floor(timeoutMs)) });
  };
  const { damaged: [path] = [], unchecked } = await findDamage({ ...ctx, run }, { mayBePrimary: isPrimary });
  // There is no result if the server was not ready, or has restarted during the scan.
  if (unchecked === undefined) return;
  await storeLostFiles(ctx);

  // A scan that has seen less does not prove a repair.
  const isConclusive = path !== undefined || unchecked.length <= last.uncheckedCount;
  const scan = isConclusive ? { path, uncheckedCount: unchecked.length } : last;
  await ctx.state.set(DAMAGE_SCAN, JSON.stringify({ ...scan, endedMs: Date.now() }), { lazy: scan.path === last.path });
}

export async function isDamaged(ctx: Ctx): Promise<boolean> {
  return (await lastScan(ctx)).path !== undefined;
}

export async function damageProblem(ctx: Ctx, { isPrimary }: Reading): Promise<string | undefined> {
  const { path } = await lastScan(ctx);
  const remedy = isPrimary
    ? "switch over to a sound copy, or restore the relation from a backup. Until then, reinit would spread the damage."
    : `copy the data again: ${reinitCommand(ctx)}`;
  const advice = `Correct its owner and mode, or ${remedy}`;
  return path && `Its data is damaged: ${path} was lost or emptied, or is inaccessible. ${advice}`;
}

export async function conditionOf(ctx: Ctx, reading: Reading): Promise<Condition> {
  if ((await accessProblem(ctx, reading)) !== undefined) return "unreachable";
  return (await isDamaged(ctx)) ? "damaged" : "sound";
}
