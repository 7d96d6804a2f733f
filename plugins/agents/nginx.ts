// Resource agent for nginx. The configuration is validated before each start and reload, so an invalid one never stops a running server.
//
// nginx runs in the foreground, so a monitor costs one read below /proc, and one request if there is a URL.

import { defineResourceAgent, type Run, Type } from "systole/sdk";
import { nginxBinds } from "./shared/binds.ts";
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

/** Added unless the configuration has `daemon off;`. */
const IN_FOREGROUND = ["-g", "daemon off;"];

interface Parameters {
  readonly program: string;
  readonly configuration: string;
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
  const hasDaemonDirective = /"daemon" directive is duplicate/.test(first.stderr);
  const { code, stderr } = hasDaemonDirective
    ? await run(program, ["-t", "-q", ...args], { allowFailure: true })
    : first;
  if (code === 0) return args;
  throw refusal("nginx", stderr, action);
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
    ],
    read: [WORKER_PERMISSIONS.read],
    daemon: ["{program} -c {configuration}", "{program} -c {configuration} -g *"],
    net: ["{url}"],
  },
  timeouts: { monitor: "20s", start: "40s", stop: "60s" },
  monitor: (ctx) => monitorServer(ctx),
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
    // The dump has all included files, and may exceed the output limit.
    const dump = await run(params.program, ["-T", "-q", "-c", params.configuration]).catch(() => undefined);
    await reloadServer(ctx, {
      words: args,
      binds: dump && nginxBinds(dump.stdout),
      signals: { reload: "SIGHUP", stop: "SIGQUIT" },
    });
  },
});
