// Resource agent for one MariaDB server on one data directory. The server runs as `ctx.daemon`, so the node notices its
// exit at once.

import { adoptCopy, defineResourceAgent, gracePeriodMs, requireReady, terminateProcess } from "systole/sdk";
import { serverHealth } from "./mariadb/health.ts";
import { type Ctx, parameters, permissions } from "./mariadb/manifest.ts";
import { paths } from "./mariadb/paths.ts";
import { checkStart, preflight, restartCheck } from "./mariadb/preflight.ts";
import {
  createRuntimeDirectories,
  describeExit,
  describeStray,
  durabilityArguments,
  ping,
  serverArguments,
  strayServer,
} from "./mariadb/server.ts";
import { LAYOUT, readSettings, runningLayout } from "./mariadb/settings.ts";
import { untilRunning } from "./shared/startup.ts";

/**
 * How long a stop waits for a ping. A slower server counts as unresponsive, but is still not killed while it writes its
 * data.
 */
const STOP_PING_TIMEOUT_MS = 3_000;

async function isResponsive(ctx: Ctx): Promise<boolean> {
  const timeoutMs = Math.min(STOP_PING_TIMEOUT_MS, ctx.remainingMs() / 20);
  const health = await runningLayout(ctx)
    .then(({ socket }) => ping(ctx, socket, timeoutMs))
    .catch(() => undefined);
  return health === "running" || (health !== undefined && "state" in health);
}

async function startServer(ctx: Ctx): Promise<void> {
  const settings = await readSettings(ctx);
  const { program, configuration, options, layout } = settings;
  requireReady(await checkStart(ctx, settings));

  const datadir = options.get("datadir")?.replace(/\/+$/, "") ?? layout.dataDirectory;
  if (!ctx.params.siteDefaults && ctx.params.dataDirectory === undefined && datadir !== layout.dataDirectory)
    ctx.log.warn(
      `The server uses ${layout.dataDirectory}, although datadir is ${datadir}. Set dataDirectory to choose.`,
    );

  await createRuntimeDirectories(ctx, settings);
  await ctx.state.set(LAYOUT, JSON.stringify(layout));
  await ctx.daemon.start(program, [...serverArguments(ctx, configuration, layout), ...durabilityArguments(settings)]);
}

export default defineResourceAgent({
  name: "mariadb",
  summary: "One MariaDB server on one data directory",
  traits: { supplies: "service", packagedUnits: "mariadb", siteDefaultsParameter: "siteDefaults" },
  parameters,
  permissions,
  exclusive: { reason: "Two servers would corrupt shared data, or each accept writes that the other lacks." },
  timeouts: { monitor: "30s", start: "15min", stop: "15min" },
  preflight,
  restartCheck,
  paths,

  async strayCheck(ctx) {
    const stray = await strayServer(ctx);
    return stray && describeStray(stray);
  },

  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: `The server has exited, and left pids ${leftBehind.join(", ")}.` };
    if (identity !== undefined) return await serverHealth(ctx);

    const stray = await strayServer(ctx);
    if (stray === undefined) return "stopped";
    // A server that lacks the agent's options for durability has to be restarted.
    const isDurable = () =>
      readSettings(ctx).then(
        (settings) => durabilityArguments(settings).length === 0,
        () => false,
      );
    if (!(await isDurable()) || !(await adoptCopy(ctx, stray.identity))) return { failed: describeStray(stray) };

    // It has read the configuration again.
    await ctx.state.remove(LAYOUT);
    return await serverHealth(ctx);
  },

  async start(ctx) {
    const { daemon } = ctx;
    if ((await daemon.adopt()).identity === undefined) await startServer(ctx);
    const { socket } = await runningLayout(ctx);

    // The socket opens only after crash recovery.
    await untilRunning(ctx, async (timeoutMs) => {
      const server = await daemon.adopt();
      if (server.identity !== undefined) return await ping(ctx, socket, timeoutMs);
      return { failed: await describeExit(ctx, server), final: true };
    });
  },

  async stop(ctx) {
    // A server that answers gets the whole grace period, because a shutdown has phases without writes, such as the wait
    // for clients. An unresponsive server gets the default period, which the node extends only while it writes.
    const isWell = (await ctx.daemon.adopt()).identity !== undefined && (await isResponsive(ctx));
    await ctx.daemon.stop(isWell ? { graceMs: gracePeriodMs(ctx) } : {});

    const stray = await strayServer(ctx);
    if (stray === undefined) return;
    ctx.log.warn(`Stopping a server that the cluster has not started (pid ${stray.identity.pid}).`);
    await terminateProcess(ctx, stray, gracePeriodMs(ctx));
  },
});
