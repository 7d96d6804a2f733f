// Resource agent for a QEMU domain of libvirt. The domain is transient, so nothing but the cluster can start it.
//
// libvirtd completes a request even if the call that made it has timed out. So no single request may leave a guest
// running where a stop has found none.

import { AgentError, defineResourceAgent, requireReady } from "systole/sdk";
import { frozenHealth } from "./shared/frozen.ts";
import { checkTimeMs, urlHealth } from "./shared/http.ts";
import { type Observation, untilRunning } from "./shared/startup.ts";
import { activeDomain, findQemu, virsh } from "./shared/virtual-machine/libvirt.ts";
import { type Ctx, parameters, permissions } from "./shared/virtual-machine/manifest.ts";
import { checkStart, preflight } from "./shared/virtual-machine/preflight.ts";
import { stop } from "./shared/virtual-machine/stop.ts";

/** Shares of a monitor's time. */
const LIBVIRT_SHARE = 0.25;
const HEALTH_SHARE = 0.75;
/**
 * Shares of a migration's time. After the first, the guest is paused so that the copy can finish. That is better than
 * the reboot after a failure.
 */
const LIVE_SHARE = 0.6;
const MIGRATION_SHARE = 0.9;

async function observe(ctx: Ctx, timeoutMs: number): Promise<Observation> {
  const { name, readyUrl } = ctx.params;
  const healthMs = Math.ceil(timeoutMs * HEALTH_SHARE);
  const domain = await activeDomain(ctx, timeoutMs * LIBVIRT_SHARE).catch((error: Error) => error);
  const qemu = await findQemu(ctx);

  // libvirt learns of an exit later than the node does.
  if (qemu === undefined)
    return domain === undefined || domain instanceof Error ? "stopped" : { failed: "QEMU has exited.", final: true };
  if (qemu.isFrozen) return await frozenHealth(ctx, "QEMU", qemu, healthMs);
  if (domain === undefined)
    return { failed: `QEMU runs ${name} (pid ${qemu.identity.pid}), but libvirt does not know that.` };

  if (!(domain instanceof Error)) {
    const { state, reason } = domain;
    if (state === "crashed" || (state === "paused" && reason === "crashed"))
      return { failed: `The guest has crashed (${reason}).`, final: true };
    if (state === "paused" || state === "pmsuspended")
      return { state: "running", detail: state, unavailable: `${name} is ${state} (${reason}).` };
  }

  const health = readyUrl === undefined ? "running" : await urlHealth(ctx.fetch, readyUrl, { timeoutMs: healthMs });
  if (health !== "running" || !(domain instanceof Error)) return health;
  return { state: "running", degraded: `QEMU runs, but cannot be shut down or migrated: ${domain.message}` };
}

/**
 * Without `--p2p`, virsh itself lets the guest continue on the target. Once it has ended, libvirt discards an
 * incomplete copy there.
 */
async function migrate(ctx: Ctx, target: string): Promise<void> {
  const { name, migrationUri, memoryUri } = ctx.params;
  const uris = [migrationUri, memoryUri].flatMap((uri) => uri?.replaceAll("{node}", target) ?? []);
  const liveSeconds = Math.ceil((ctx.remainingMs() * LIVE_SHARE) / 1_000);
  const options = ["--live", "--auto-converge", "--abort-on-error", `--timeout=${liveSeconds}`, "--timeout-suspend"];

  try {
    await virsh(ctx, ["migrate", ...options, name, ...uris], ctx.remainingMs() * MIGRATION_SHARE);
  } catch (error) {
    // The job would block the shutdown that follows. It fails if there is none.
    await virsh(ctx, ["domjobabort", name], ctx.remainingMs() / 2).catch(() => undefined);
    throw error;
  }
}

export default defineResourceAgent({
  name: "virtual-machine",
  summary: "A virtual machine of libvirt and QEMU, with live migration",
  parameters,
  permissions,
  exclusive: { reason: "A virtual machine that runs twice corrupts its disks." },
  reloadable: ["readyUrl", "killAfter", "migrationUri", "memoryUri"],
  timeouts: { monitor: "30s", start: "5min", stop: "3min", migrate: "10min" },
  monitor: (ctx) => observe(ctx, checkTimeMs(ctx.remainingMs())),
  preflight,
  stop,

  async watch(ctx) {
    const qemu = await findQemu(ctx);
    return qemu === undefined ? [] : [{ process: qemu.identity.pid }];
  },

  async start(ctx) {
    if ((await findQemu(ctx)) === undefined) {
      requireReady(await checkStart(ctx));
      // A request that libvirtd completes after a stop leaves only a guest that has never run.
      await virsh(ctx, ["create", "--paused", ctx.params.definition]);
      await virsh(ctx, ["resume", ctx.params.name]);
    }
    await untilRunning(ctx, (timeoutMs) => observe(ctx, timeoutMs));
  },

  migration: {
    to: migrate,

    async from(ctx, source) {
      const domain = await activeDomain(ctx, ctx.remainingMs() / 2);
      if (domain !== undefined && domain.reason !== "migrating") return;
      throw new AgentError("generic", `${ctx.params.name} has not arrived from ${source}.`);
    },
  },
});
