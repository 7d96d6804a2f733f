// Resource agent for nginx. The configuration is validated before each reload, so an invalid one never stops a running
// server.
//
// nginx runs in the foreground, so a monitor costs one read below /proc, and one request if there is a URL.

import {
  AgentError,
  checkAll,
  defineDaemon,
  type PreflightResult,
  type Run,
  type StandardVerbs,
  Type,
} from "systole/sdk";
import { checkPorts, nginxBinds } from "./shared/binds.ts";
import { CLIENTS_COMMAND, WORKER_FILES } from "./shared/connections.ts";
import { servingUrl } from "./shared/http.ts";
import { ANY_FILE, nginxPaths } from "./shared/web-files.ts";
import {
  refusal,
  refusedConfiguration,
  reloadServer,
  type Service,
  serverParameters,
  startServer,
  stopsWith,
  untilServing,
  WEB_SERVER,
} from "./shared/web-server.ts";
import { WORKER_PERMISSIONS } from "./shared/workers.ts";

/** Added unless the configuration has `daemon off;`. */
const IN_FOREGROUND = ["-g", "daemon off;"];
const DAEMON_DIRECTIVE = /^[^#\n]*\bdaemon\s/m;
const DAEMON_ON = /^(?:[^#\n]*[;}])?\s*daemon\s+["']?on["']?\s*;/im;

const TEST_COMMANDS = [
  "{program} -t -q -c {configuration}",
  "{program} -t -q -c {configuration} -g *",
  "{program} -T -q -c {configuration}",
];
const FIND_SERVERS = ["-f", "^nginx:.master"];
const WITHOUT_CHOWN = ["--inh-caps=-chown", "--bounding-set=-chown"];
const CHOWN_REFUSED = /chown\("([^"]+)", \d+\) failed|setpriv: /;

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

/**
 * Starts nginx without running `nginx -t` first, which would make clients wait twice for the configuration to load. A
 * worker that listens proves the configuration valid. Returns false if nginx does not run, and the caller must start it
 * with the arguments from `checkConfiguration`.
 */
async function startDirectly(service: Service, standard: StandardVerbs): Promise<boolean> {
  const { daemon, fs, params, run } = service;
  const text = await fs.readText(params.configuration).catch(() => undefined);
  if (text === undefined || DAEMON_DIRECTIVE.test(text)) return false;

  await startServer(service, ["-c", params.configuration, ...IN_FOREGROUND]);
  const [serving] = await Promise.allSettled([untilServing(service, standard)]);
  if (serving.status === "fulfilled" && serving.value) return true;
  if (serving.status === "rejected" && (await daemon.adopt()).identity !== undefined) throw serving.reason;

  // An included file may have the `daemon` directive. The checked arguments then lack `-g`, so this start was wrong.
  const areArgumentsRight = (await checkConfiguration(run, params, "start")).includes("-g");
  if (!areArgumentsRight) await daemon.stop({ graceMs: 0 });
  else if (serving.status === "rejected") throw serving.reason;
  return areArgumentsRight;
}

function withoutChown(run: Run): Run {
  return (program, args = [], options = {}) => run("setpriv", [...WITHOUT_CHOWN, program, ...args], options);
}

/**
 * The preflight test of the configuration and its ports. `nginx -t` makes the configuration's user the owner of the
 * temporary directories. If another nginx runs here, the test runs without the capability to do that.
 */
async function testConfiguration(run: Run, params: Parameters): Promise<PreflightResult> {
  const isAlone = (await run("pgrep", FIND_SERVERS, { allowFailure: true })).code === 1;
  const runTest = isAlone ? run : withoutChown(run);

  const refused = await checkConfiguration(runTest, params, "start").then(() => undefined, refusedConfiguration);
  if (refused === undefined) return await checkPorts(run, nginxBinds((await dumpConfiguration(runTest, params)) ?? ""));

  const [isChown, path = "its temporary directories"] = CHOWN_REFUSED.exec(refused.notReady) ?? [];
  if (isAlone || isChown === undefined) return refused;
  return {
    unknown: `A start would change the owner of ${path}, which another nginx on this node may use. If it does not, run "nginx -t" once with this configuration.`,
  };
}

export default defineDaemon({
  name: "nginx",
  summary: "The web server nginx",
  ...WEB_SERVER,
  traits: { ...WEB_SERVER.traits, packagedUnits: "nginx" },
  parameters: Type.Object(serverParameters("nginx", "/etc/nginx/nginx.conf", "Time for requests to finish on stop")),
  permissions: {
    run: [
      ...TEST_COMMANDS,
      ...TEST_COMMANDS.map((command) => `setpriv ${WITHOUT_CHOWN.join(" ")} ${command}`),
      `pgrep ${FIND_SERVERS.join(" ")}`,
      WORKER_PERMISSIONS.run,
      CLIENTS_COMMAND,
    ],
    read: [ANY_FILE, WORKER_PERMISSIONS.read, ...WORKER_FILES],
    daemon: ["{program} -c {configuration}", "{program} -c {configuration} -g *"],
  },
  command: ({ params }) => ({ program: params.program, args: ["-c", params.configuration] }),
  unit: "nginx",
  copies: ({ params }) => ({
    ...servingUrl(params.url),
    configuredBy: { option: "-c", prefixOption: "-p", defaults: { "/usr/sbin/nginx": "/etc/nginx/nginx.conf" } },
  }),
  paths: ({ fs, params }) => nginxPaths(fs, params.configuration),
  preflight: ({ params, run }, standard) => checkAll(standard.preflight, () => testConfiguration(run, params)),
  async restartCheck({ params, run }) {
    const refused = await checkConfiguration(withoutChown(run), params, "start").then(
      () => undefined,
      refusedConfiguration,
    );
    if (refused === undefined) return "ready";
    return CHOWN_REFUSED.test(refused.notReady) ? { unknown: refused.notReady } : refused;
  },
  async start(ctx, standard) {
    const { daemon, params, run } = ctx;
    if ((await daemon.adopt()).identity === undefined) {
      if (await startDirectly(ctx, standard)) return;
      await startServer(ctx, await checkConfiguration(run, params, "start"));
    }
    await untilServing(ctx, standard);
  },
  ...stopsWith("SIGQUIT"),
  async reload(ctx, standard) {
    const { params, run } = ctx;
    const args = await checkConfiguration(run, params, "reload");
    const dump = await dumpConfiguration(run, params);
    await reloadServer(ctx, standard, {
      words: args,
      binds: dump === undefined ? undefined : nginxBinds(dump),
      signals: { reload: "SIGHUP", stop: "SIGQUIT" },
    });
  },
});
