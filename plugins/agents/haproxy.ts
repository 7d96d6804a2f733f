// Resource agent for HAProxy. The configuration is validated before each start and reload, so an invalid one never
// stops a running server.
//
// The master process runs in the foreground. On a reload it passes its sockets to a new worker and lets the old one
// drain, so no connection is lost.

import {
  checkAll,
  defineDaemon,
  type FileReader,
  type PreflightResult,
  type Run,
  type Static,
  Type,
  Words,
} from "systole/sdk";
import { type Bind, checkPorts, haproxyBinds } from "./shared/binds.ts";
import { CLIENTS_COMMAND, WORKER_FILES } from "./shared/connections.ts";
import { servingUrl } from "./shared/http.ts";
import { ANY_FILE, haproxyPaths, haproxyText } from "./shared/web-files.ts";
import {
  refusal,
  refusedConfiguration,
  reloadServer,
  serverParameters,
  startServer,
  stopsWith,
  untilServing,
  WEB_SERVER,
} from "./shared/web-server.ts";
import { WORKER_PERMISSIONS } from "./shared/workers.ts";

/** Master-worker mode (-W), in the foreground whatever the configuration says (-db). */
const AS_MASTER = ["-W", "-db"];

const NONLOCAL_BIND = "/proc/sys/net/ipv4/ip_nonlocal_bind";
const ROUTES = "/proc/self/net/fib_trie";

const { configuration, ...others } = serverParameters(
  "haproxy",
  "/etc/haproxy/haproxy.cfg",
  "Time for connections to drain on stop",
);
const parameters = Type.Object({
  configuration,
  extraConfiguration: Type.Optional(
    Words("Further configuration files and directories, loaded in this order", {
      each: { pattern: "^/\\S*$", title: "an absolute path, such as /etc/haproxy/conf.d" },
    }),
  ),
  ...others,
});
type Parameters = Static<typeof parameters>;

function configurationOf(params: Parameters): string[] {
  return [params.configuration, ...(params.extraConfiguration ?? [])];
}

function fileArguments(params: Parameters): string[] {
  return configurationOf(params).flatMap((path) => ["-f", path]);
}

function masterArguments(params: Parameters): string[] {
  return [...AS_MASTER, ...fileArguments(params)];
}

/** The permissions for a command with one file, and with several. */
function withFiles(command: string): string[] {
  return [`${command} -f {configuration}`, `${command} -f {configuration} -f {extraConfiguration} ...`];
}

async function checkConfiguration(run: Run, params: Parameters, action: "start" | "reload"): Promise<void> {
  const { code, stderr } = await run(params.program, ["-c", ...fileArguments(params)], { allowFailure: true });
  if (code === 0) return;
  const alerts = stderr.split("\n").filter((line) => line.startsWith("[ALERT]"));
  throw refusal("HAProxy", alerts.length === 0 ? stderr : alerts.join(" "), action);
}

/** Undefined if a file is unreadable, or too long. */
async function readBinds(fs: FileReader, params: Parameters): Promise<readonly Bind[] | undefined> {
  const text = await haproxyText(fs, configurationOf(params)).catch(() => undefined);
  return text === undefined ? undefined : haproxyBinds(text);
}

/**
 * Checks that the node has the addresses on which HAProxy listens, because `haproxy -c` binds nothing. Only IPv4 is
 * checked. A missing address gives `unknown`, because the listener may be transparent.
 */
async function checkAddresses(fs: FileReader, binds: readonly Bind[]): Promise<PreflightResult> {
  const hosts = binds.flatMap(({ host = "" }) => (/^(?!0\.|127\.)[\d.]+$/.test(host) ? host : []));
  if (hosts.length === 0 || (await fs.readText(NONLOCAL_BIND))?.trim() === "1") return "ready";

  const routes = (await fs.readText(ROUTES).catch(() => undefined)) ?? "";
  const local = [...routes.matchAll(/(\S+)\n\s+\/32 host LOCAL/g)].map(([, address]) => address);
  const addresses = [...new Set(hosts)].filter((host) => !local.includes(host));
  if (addresses.length === 0) return "ready";

  const unknown = `It listens on ${addresses.join(", ")}, which the node does not have now.`;
  return { unknown, cause: "address", addresses };
}

export default defineDaemon({
  name: "haproxy",
  summary: "The load balancer HAProxy",
  ...WEB_SERVER,
  traits: { ...WEB_SERVER.traits, packagedUnits: "haproxy" },
  parameters,
  reloadable: [...WEB_SERVER.reloadable, "extraConfiguration"],
  configuration: ["{configuration}", "{extraConfiguration}"],
  permissions: {
    run: [...withFiles("{program} -c"), WORKER_PERMISSIONS.run, CLIENTS_COMMAND],
    read: [ANY_FILE, NONLOCAL_BIND, ROUTES, WORKER_PERMISSIONS.read, ...WORKER_FILES],
    daemon: withFiles("{program} -W -db"),
  },
  command: ({ params }) => ({ program: params.program, args: masterArguments(params) }),
  unit: "haproxy",
  copies: ({ params }) => ({
    ...servingUrl(params.url),
    configuredBy: { option: "-f", directoryOption: "-C", extension: ".cfg" },
  }),
  paths: ({ fs, params }) => haproxyPaths(fs, ...configurationOf(params)),
  async preflight(ctx, standard) {
    const { fs, params, run } = ctx;
    const binds = (await readBinds(fs, params)) ?? [];
    return await checkAll(
      standard.preflight,
      () => checkConfiguration(run, params, "start").then(() => "ready", refusedConfiguration),
      () => checkPorts(run, binds),
      () => checkAddresses(fs, binds),
    );
  },
  restartCheck: ({ params, run }) => checkConfiguration(run, params, "start").then(() => "ready", refusedConfiguration),
  async start(ctx, standard) {
    const { daemon, params, run } = ctx;
    if ((await daemon.adopt()).identity === undefined) {
      await checkConfiguration(run, params, "start");
      await startServer(ctx, masterArguments(params));
    }
    await untilServing(ctx, standard);
  },
  ...stopsWith("SIGUSR1"),
  async reload(ctx, standard) {
    const { fs, params, run } = ctx;
    await checkConfiguration(run, params, "reload");
    await reloadServer(ctx, standard, {
      words: masterArguments(params),
      binds: await readBinds(fs, params),
      signals: { reload: "SIGUSR2", stop: "SIGUSR1" },
    });
  },
});
