// Resource agent for a QEMU domain of libvirt.
//
// libvirtd completes a request even if the call that made it has timed out. So no single request may leave a guest
// running where a stop has found none.

import { defineResourceAgent, requireReady } from "systole/sdk";
import { frozenHealth } from "./shared/frozen.ts";
import { checkTimeMs, urlHealth } from "./shared/http.ts";
import { type Observation, untilRunning } from "./shared/startup.ts";
import { acceptDefinition, updateDefinition } from "./virtual-machine/actions.ts";
import { ignoresFlushes, readRecord } from "./virtual-machine/disks.ts";
import { bootDomain, followGuest, followStoppedGuest } from "./virtual-machine/domain.ts";
import { findQemu, withShare } from "./virtual-machine/libvirt.ts";
import { type Ctx, parameters, permissions } from "./virtual-machine/manifest.ts";
import { abortMigration, isInTransit, migrateFrom, migrateTo, settledDomain } from "./virtual-machine/migration.ts";
import { paths } from "./virtual-machine/paths.ts";
import { checkStart, preflight } from "./virtual-machine/preflight.ts";
import { stop } from "./virtual-machine/stop.ts";

/** The shares of a monitor's time for libvirt, and for the health check. */
const LIBVIRT_SHARE = 0.25;
const HEALTH_SHARE = 0.75;
/** The share of the time that is left after those, for recording the disks. */
const DISKS_SHARE = 0.25;

async function observe(ctx: Ctx, timeoutMs: number): Promise<Observation> {
  const { name, readyUrl } = ctx.params;
  const healthMs = Math.ceil(timeoutMs * HEALTH_SHARE);
  const domain = await settledDomain(ctx, timeoutMs * LIBVIRT_SHARE).catch((error: Error) => error);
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
    if (isInTransit(domain)) return { failed: `An unfinished migration or start has left ${name} paused.` };
    if (state === "paused" || state === "pmsuspended")
      return { state: "running", detail: state, unavailable: `${name} is ${state} (${reason}).` };
  }

  const health = readyUrl === undefined ? "running" : await urlHealth(ctx.fetch, readyUrl, { timeoutMs: healthMs });
  if (health !== "running" || !(domain instanceof Error)) return health;
  return { state: "running", degraded: `QEMU runs, but cannot be shut down or migrated: ${domain.message}` };
}

async function monitor(ctx: Ctx): Promise<Observation> {
  await abortMigration(withShare(ctx, LIBVIRT_SHARE));
  const seen = await observe(ctx, checkTimeMs(ctx.remainingMs()));
  if (seen === "stopped") await followStoppedGuest(withShare(ctx, DISKS_SHARE));

  const report: Observation = seen === "running" ? { state: seen } : seen;
  const qemu = await findQemu(ctx);
  if (qemu === undefined || typeof report === "string" || "failed" in report) return seen;

  const problem = await followGuest(withShare(ctx, DISKS_SHARE), qemu);
  if (problem !== undefined) return { degraded: problem, ...report };

  const warning = await cacheWarning(ctx);
  return warning === undefined ? seen : { ...report, warning };
}

/** Only a guest that this agent has not booted can ignore flushes. A live migration keeps the cache mode. */
async function cacheWarning(ctx: Ctx): Promise<string | undefined> {
  const record = await readRecord(ctx).catch(() => undefined);
  const disk = record?.disks.find(({ element }) => ignoresFlushes(element));
  const remedy = `A restart corrects that: systole resource restart ${ctx.resource}`;
  return disk && `${disk.source} has cache='unsafe', so a failure of this node loses flushed writes. ${remedy}`;
}

export default defineResourceAgent({
  name: "virtual-machine",
  summary: "A virtual machine of libvirt and QEMU, with live migration",
  parameters,
  permissions,
  exclusive: { reason: "A virtual machine that runs twice corrupts its disks." },
  reloadable: ["readyUrl", "killAfter", "migrationUri", "memoryUri"],
  timeouts: { monitor: "30s", start: "5min", stop: "3min", migrate: "10min" },
  monitor,
  paths,
  preflight,
  stop,

  async strayCheck(ctx) {
    // Without a command line, the process may be exiting, or have the pid of a stale file.
    const qemu = await findQemu(ctx);
    return qemu?.command && `QEMU runs ${ctx.params.name} (pid ${qemu.identity.pid}).`;
  },

  async watch(ctx) {
    const qemu = await findQemu(ctx);
    return qemu === undefined ? [] : [{ process: qemu.identity.pid }];
  },

  async start(ctx) {
    if ((await findQemu(ctx)) === undefined) {
      requireReady(await checkStart(ctx));
      await bootDomain(ctx);
    }
    await untilRunning(ctx, (timeoutMs) => observe(ctx, timeoutMs));
  },

  migration: { to: migrateTo, from: migrateFrom },

  actions: {
    "update-definition": {
      summary: "Writes the guest's latest disks into its definition",
      run: updateDefinition,
    },
    "accept-definition": {
      summary: "Lets the stopped guest start with the disks of its definition",
      warning: "The guest loses what it has written to other disks, such as a snapshot's overlay.",
      run: acceptDefinition,
    },
  },
});
