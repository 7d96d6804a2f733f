// Resource agent for HAProxy. The configuration is validated before each start and reload, so an invalid one never stops a running server.
//
// The master process runs in the foreground. On a reload it passes its sockets to a new worker and lets the old one drain, so no connection is lost.

import { defineResourceAgent, type Run, Type } from "systole/sdk";
import { haproxyBinds } from "./shared/binds.ts";
import { CLIENTS_COMMAND, WORKER_FILES } from "./shared/connections.ts";
import {
  monitorServer,
  refusal,
  reloadServer,
  serverParameters,
  startServer,
  stopServer,
  untilServing,
} from "./shared/web-server.ts";
import { WORKER_PERMISSIONS } from "./shared/workers.ts";

/** Master-worker mode (-W), in the foreground whatever the configuration says (-db). */
const AS_MASTER = ["-W", "-db"];

async function checkConfiguration(
  run: Run,
  { program, configuration }: { program: string; configuration: string },
  action: "start" | "reload",
): Promise<void> {
  const { code, stderr } = await run(program, ["-c", "-f", configuration], { allowFailure: true });
  if (code === 0) return;
  const alerts = stderr.split("\n").filter((line) => line.startsWith("[ALERT]"));
  throw refusal("HAProxy", alerts.length === 0 ? stderr : alerts.join(" "), action);
}

export default defineResourceAgent({
  name: "haproxy",
  summary: "The load balancer HAProxy",
  parameters: Type.Object(
    serverParameters("haproxy", "/etc/haproxy/haproxy.cfg", "Time for connections to drain on stop"),
  ),
  permissions: {
    run: ["{program} -c -f {configuration}", WORKER_PERMISSIONS.run, CLIENTS_COMMAND],
    read: ["{configuration}", WORKER_PERMISSIONS.read, ...WORKER_FILES],
    daemon: ["{program} -W -db -f {configuration}"],
    net: ["{url}"],
  },
  timeouts: { monitor: "20s", start: "40s", stop: "60s" },
  monitor: (ctx) => monitorServer(ctx),
  async start(ctx) {
    const { daemon, params, run } = ctx;
    if ((await daemon.adopt()).identity === undefined) {
      await checkConfiguration(run, params, "start");
      await startServer(ctx, [...AS_MASTER, "-f", params.configuration]);
    }
    await untilServing(ctx, params.url);
  },
  stop: (ctx) => stopServer(ctx, "SIGUSR1"),
  async reload(ctx) {
    const { fs, params, run } = ctx;
    await checkConfiguration(run, params, "reload");
    // It may be a directory, or too long.
    const text = await fs.readText(params.configuration).catch(() => undefined);
    await reloadServer(ctx, {
      words: [...AS_MASTER, "-f", params.configuration],
      binds: text === undefined ? undefined : haproxyBinds(text),
      signals: { reload: "SIGUSR2", stop: "SIGUSR1" },
    });
  },
});
