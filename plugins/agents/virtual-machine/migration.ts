// Live migration, and what a failed one leaves behind.

import { AgentError, backoff, pollUntil } from "systole/sdk";
import { activeDomain, type Domain, virsh, virshWithXml } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { withLastingTpm } from "./xml.ts";

/** Shares of a migration's time. After the first, the guest is paused so that the copy can finish. */
const LIVE_SHARE = 0.6;
const MIGRATION_SHARE = 0.9;
/** A key of `ctx.state`: libvirt may still run the job of a call that has ended. */
const MIGRATING = "migrating";

/**
 * Whether the domain is paused by a migration or a start. A target is still "starting up" if the migration fails before
 * QEMU is ready for the memory.
 */
export function isInTransit(domain: Domain | undefined): boolean {
  return domain?.state === "paused" && ["migrating", "starting up"].includes(domain.reason);
}

/**
 * The domain's state, once it is no longer in transit. After a failed migration, libvirt needs a moment to resume the
 * source, and to discard the target.
 */
export async function settledDomain(ctx: Ctx, timeoutMs: number): Promise<Domain | undefined> {
  let domain: Domain | undefined;
  await pollUntil(ctx, { interval: backoff(50, 1_000), timeoutMs }, async () => {
    domain = await activeDomain(ctx, timeoutMs);
    return !isInTransit(domain);
  });
  return domain;
}

/**
 * Aborts a migration that an earlier call has left running. It would block a shutdown, and pause the guest for good
 * when it ends.
 */
export async function abortMigration(ctx: Ctx): Promise<void> {
  if ((await ctx.state.get(MIGRATING)) === undefined) return;

  // It fails if there is no job.
  await virsh(ctx, ["domjobabort", ctx.params.name], ctx.remainingMs() / 2).catch(() => undefined);
  await ctx.state.remove(MIGRATING).catch((error: Error) => ctx.log.warn(error.message));
}

/**
 * Migrates the guest. Without `--p2p`, it is virsh that lets the guest continue on the target. So once virsh has ended,
 * libvirt discards an incomplete copy there.
 */
export async function migrateTo(ctx: Ctx, target: string): Promise<void> {
  const { name, migrationUri, memoryUri } = ctx.params;
  const uris = [migrationUri, memoryUri].flatMap((uri) => uri?.replaceAll("{node}", target) ?? []);
  const liveSeconds = Math.ceil((ctx.remainingMs() * LIVE_SHARE) / 1_000);
  const options = ["--live", "--auto-converge", "--abort-on-error", `--timeout=${liveSeconds}`, "--timeout-suspend"];
  const command = ["migrate", ...options, name, ...uris];

  const xml = await virsh(ctx, ["dumpxml", "--migratable", "--security-info", name], ctx.remainingMs() / 4);
  const timeoutMs = ctx.remainingMs() * MIGRATION_SHARE;
  await ctx.state.set(MIGRATING, target);
  try {
    if (withLastingTpm(xml) === xml) await virsh(ctx, command, timeoutMs);
    else await virshWithXml(ctx, [...command, "--xml"], withLastingTpm(xml), timeoutMs);
  } catch (error) {
    await abortMigration(ctx);
    throw error;
  }
  await ctx.state.remove(MIGRATING);
}

export async function migrateFrom(ctx: Ctx, source: string): Promise<void> {
  const domain = await activeDomain(ctx, ctx.remainingMs() / 2);
  if (domain !== undefined && !isInTransit(domain)) return;
  throw new AgentError("generic", `${ctx.params.name} has not arrived from ${source}.`);
}
