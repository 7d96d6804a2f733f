// Stops the domain: by its operating system, then through libvirt, then with signals.

import {
  AgentError,
  backoff,
  exitsWithin,
  gracePeriodMs,
  type LiveProcess,
  pollUntil,
  terminateProcess,
} from "systole/sdk";
import { awaitExit } from "../shared/frozen.ts";
import { followGuest } from "./domain.ts";
import { activeDomain, type Domain, findQemu, virsh, withShare } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { abortMigration } from "./migration.ts";

/**
 * The shutdown request is repeated at this interval: a guest that is still booting ignores it, and libvirtd may be
 * restarting.
 */
const REPEAT_MS = 5_000;

/**
 * Whether to ask the guest to shut down. A paused guest is never resumed for that: after a failed migration, it may run
 * on the other node.
 */
function canShutDown(domain: Domain | Error | undefined): boolean {
  return domain instanceof Error || ["running", "idle", "in shutdown"].includes(domain?.state ?? "");
}

async function shutDown(ctx: Ctx, qemu: LiveProcess, graceMs: number): Promise<void> {
  const reserveMs = ctx.remainingMs() - graceMs;
  const stepMs = () => Math.min(REPEAT_MS, ctx.remainingMs() - reserveMs);

  while (stepMs() > 0) {
    await virsh(ctx, ["shutdown", ctx.params.name], Math.max(1, stepMs())).catch((error: Error) =>
      ctx.log.debug(error.message),
    );
    if (await exitsWithin(ctx, qemu, stepMs())) return;
  }
  ctx.log.warn(`${ctx.params.name} has not shut down in time, so it is powered off.`);
}

/**
 * libvirt releases the domain's name, devices and locks a moment after QEMU's exit. If it does not answer, that exit is
 * enough.
 */
async function untilReleased(ctx: Ctx): Promise<void> {
  const timeoutMs = ctx.remainingMs() / 3;
  const isReleased = async () => (await activeDomain(ctx, timeoutMs).catch(() => undefined)) === undefined;
  if (await pollUntil(ctx, { interval: backoff(20, 1_000), timeoutMs }, isReleased)) return;
  throw new AgentError("generic", `libvirt still lists ${ctx.params.name} as active.`);
}

export async function stop(ctx: Ctx): Promise<void> {
  const domain = await activeDomain(ctx, ctx.remainingMs() / 20).catch((error: Error) => error);
  const qemu = await findQemu(ctx);
  if (qemu === undefined && (domain === undefined || domain instanceof Error)) return;

  if (qemu !== undefined && domain !== undefined && !(domain instanceof Error)) {
    const brief = withShare(ctx, 0.1);
    await abortMigration(brief);
    const problem = await followGuest(brief, qemu);
    if (problem !== undefined) ctx.log.warn(problem);
  }

  if (qemu !== undefined && !qemu.isFrozen && canShutDown(domain))
    await shutDown(ctx, qemu, gracePeriodMs(ctx, ctx.params.killAfter));

  // libvirt would wait 10 s for a frozen QEMU.
  if (!qemu?.isFrozen)
    await virsh(ctx, ["destroy", ctx.params.name], ctx.remainingMs() / 3).catch((error: Error) =>
      ctx.log.debug(error.message),
    );

  const left = (await findQemu(ctx)) ?? qemu;
  // Without a readable command line, the pid may have been reused, so that process gets no signal.
  if (left?.command !== undefined) await terminateProcess(ctx, left, ctx.remainingMs() / 3);
  else if (left !== undefined) await awaitExit(ctx, left);
  await untilReleased(ctx);
}
