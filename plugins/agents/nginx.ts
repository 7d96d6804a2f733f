// Resource agent for nginx. The configuration is validated before each start and reload, so an invalid one never stops a running server.
//
// nginx runs in the foreground, so a monitor costs one read below /proc, and one request if there is a URL.

import { AgentError, checkAll, checkDaemon, checkFile, defineResourceAgent, type Run, Type } from "systole/sdk";
import { checkPorts, nginxBinds } from "./shared/binds.ts";
import { CLIENTS_COMMAND, WORKER_FILES } from "./shared/connections.ts";
import {
  monitorServer,
  refusal,
  refusedConfiguration,
  reloadServer,
  serverParameters,
  startServer,
  stopServer,
  untilServing,
} from "./shared/web-server.ts";
import { WORKER_PERMISSIONS } from "./shared/workers.ts";

/** Added unless the configuration has `daemon off;`. */
const IN_FOREGROUND = ["-g", "daemon off;"];
const DAEMON_ON = /^(?:[^#\n]*[;}])?\s*daemon\s+["']?on["']?\s*;/im;

interface Parameters {
  readonly program: string;
  readonly configuration: string;
}

/** The configuration with all included files; undefined if it exceeds the output limit. */
async function dumpConfiguration(run: Run, { program, configuration }: Parameters): Promise<string | undefined> {
  return (await run(program, ["-T", "-q", "-c", configuration]).catch(() => undefined))?.stdout;
}

/** Validates the configuration, and returns the arguments that run nginx in the foreground with it. */
async function checkConfiguration(
  run: Run,
  { program, configuration }: Parameters,
  action: "start" | "reload",
): Promise<readonly string[]> {
  const args = ["-c", configuration];
  const first = await run(program, ["-t", "-q", ...args, ...IN_FOREGROUND], { allowFailure: true });
  if (first.code === 0) return [...args, ...IN_FOREGROUND];

  // nginx refuses a second `daemon` directive, so the agent cannot override the configuration's.
  const { code, stderr } = await run(program, ["-t", "-q", ...args], { allowFailure: true });
  if (code !== 0) throw refusal("nginx", stderr, action);
  if (DAEMON_ON.test((await dumpConfiguration(run, { program, configuration })) ?? ""))
    throw new AgentError(
      "arguments",
      `${configuration} sets "daemon on", but the cluster runs nginx in the foreground. Remove that directive.`,
    );
  return args;
}

export default defineResourceAgent({
  name: "nginx",
  summary: "The web server nginx",
  parameters: Type.Object(serverParameters("nginx", "/etc/nginx/nginx.conf", "Time for requests to finish on stop")),
  permissions: {
    run: [
      "{program} -t -q -c {configuration}",
      "{program} -t -q -c {configuration} -g *",
      "{program} -T -q -c {configuration}",
      WORKER_PERMISSIONS.run,
      CLIENTS_COMMAND,
    ],
    read: ["{configuration}", WORKER_PERMISSIONS.read, ...WORKER_FILES],
    daemon: ["{program} -c {configuration}", "{program} -c {configuration} -g *"],
    net: ["{url}"],
  },
  timeouts: { monitor: "20s", start: "40s", stop: "60s" },
  monitor: (ctx) => monitorServer(ctx),
  preflight(ctx) {
    const { params, run } = ctx;
    return checkAll(
      () => checkDaemon(ctx, params.program, ["-c", params.configuration]),
      () => checkFile(ctx, params.configuration),
      () => checkConfiguration(run, params, "start").then(() => "ready", refusedConfiguration),
      async () => checkPorts(run, nginxBinds((await dumpConfiguration(run, params)) ?? "")),
    );
  },
  async start(ctx) {
    const { daemon, params, run } = ctx;
    if ((await daemon.adopt()).identity === undefined)
      await startServer(ctx, await checkConfiguration(run, params, "start"));
    await untilServing(ctx, params.url);
  },
  stop: (ctx) => stopServer(ctx, "SIGQUIT"),
  async reload(ctx) {
    const { params, run } = ctx;
    const args = await checkConfiguration(run, params, "reload");
    const dump = await dumpConfiguration(run, params);
    await reloadServer(ctx, {
      words: args,
      binds: dump === undefined ? undefined : nginxBinds(dump),
      signals: { reload: "SIGHUP", stop: "SIGQUIT" },
    });
  },
});
