// Resource agent for one MariaDB server on one data directory. The server is the instance's daemon, so its exit is an
// event.

import { defineResourceAgent, gracePeriodMs, requireReady, terminateProcess } from "systole/sdk";
import { checkTimeMs } from "./shared/http.ts";
import { type Ctx, parameters, permissions } from "./shared/mariadb/manifest.ts";
import { checkStart, preflight } from "./shared/mariadb/preflight.ts";
import {
  createSocketDirectory,
  describeExit,
  describeStray,
  ping,
  serverArguments,
  strayServer,
} from "./shared/mariadb/server.ts";
import { untilRunning } from "./shared/startup.ts";

/** A server that is merely slower is still not killed while it saves. */
const STOP_PING_TIMEOUT_MS = 3_000;

async function isResponsive(ctx: Ctx): Promise<boolean> {
  const timeoutMs = Math.min(STOP_PING_TIMEOUT_MS, ctx.remainingMs() / 20);
  const health = await ping(ctx, timeoutMs).catch(() => undefined);
  return health === "running" || (health !== undefined && "state" in health);
}

export default defineResourceAgent({
  name: "mariadb",
  summary: "One MariaDB server on one data directory",
  traits: { supplies: "service" },
  parameters,
  permissions,
  exclusive: { reason: "Two servers would corrupt shared data, or each accept writes that the other lacks." },
  timeouts: { monitor: "30s", start: "15min", stop: "15min" },
  preflight,

  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: `The server has exited, and left pids ${leftBehind.join(", ")}.` };
    if (identity !== undefined) return await ping(ctx, checkTimeMs(ctx.remainingMs()));

    const stray = await strayServer(ctx);
    return stray === undefined ? "stopped" : { failed: describeStray(ctx, stray) };
  },

  async start(ctx) {
    const { daemon, params } = ctx;
    if ((await daemon.adopt()).identity === undefined) {
      requireReady(await checkStart(ctx));
      await createSocketDirectory(ctx);
      await daemon.start(params.program, serverArguments(ctx));
    }

    // The socket opens only after crash recovery.
    await untilRunning(ctx, async (timeoutMs) => {
      const server = await daemon.adopt();
      if (server.identity !== undefined) return await ping(ctx, timeoutMs);
      return { failed: await describeExit(ctx, server), final: true };
    });
  },

  async stop(ctx) {
    // A shutdown has phases without writes, such as the wait for clients. So a server that answers gets all the time,
    // and another only while it saves.
    const isWell = (await ctx.daemon.adopt()).identity !== undefined && (await isResponsive(ctx));
    await ctx.daemon.stop(isWell ? { graceMs: gracePeriodMs(ctx) } : {});

    const stray = await strayServer(ctx);
    if (stray === undefined) return;
    ctx.log.warn(`Stopping a server on ${ctx.params.dataDirectory} that the cluster has not started.`);
    await terminateProcess(ctx, stray, gracePeriodMs(ctx));
  },
});
