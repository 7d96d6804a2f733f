// The parts that the agents for nginx and HAProxy share: parameters, start, stop, reload and monitor.

import {
  AgentError,
  Duration,
  isAgentError,
  type NotReady,
  type ResourceReport,
  type ResourceState,
  type StandardVerbs,
  type State,
  Type,
} from "systole/sdk";
import { type Bind, bindProblem } from "./binds.ts";
import { areWorkersFull } from "./connections.ts";
import {
  formatPortInUse,
  listening,
  type PollingDeps,
  type Sockets,
  sharedPort,
  socketsOf,
  untilListening,
  untilReplaced,
} from "./workers.ts";

/** If its sockets are not visible, a server counts as started after surviving this long. */
const MIN_UPTIME_MS = 100;

export function Url(description: string) {
  return Type.String({
    description,
    title: "a URL such as http://127.0.0.1/health",
    pattern: "^https?://[^\\s/]+(/\\S*)?$",
  });
}

/** `name`: the default program. `file`: the default configuration. `finish`: the description of `finishWithin`. */
export function serverParameters(name: string, file: string, finish: string) {
  return {
    configuration: Type.String({
      description: "Configuration file",
      title: `an absolute path, such as ${file}`,
      pattern: "^/\\S*$",
      default: file,
    }),
    url: Type.Optional(
      Url("Health check URL. The service counts as started and healthy while it responds with a status below 400"),
    ),
    finishWithin: Duration(finish, { defaultMs: 5_000 }),
    revision: Type.Optional(
      Type.String({
        description: "Any text. Change it after editing the server's files to trigger a reload that loses no request",
      }),
    ),
    program: Type.String({
      description: "The program: its name in PATH or its absolute path",
      title: `a program, such as ${name} or /opt/${name}/sbin/${name}`,
      pattern: "^[^\\s-]\\S*$",
      default: name,
    }),
  };
}

/** State key: `runsWith` of the running server. */
const STATE_KEY = "runs-with";
/** State key, set when another server shares one of the ports after a reload. */
const SHARES_KEY = "shares-port";

export interface Service extends PollingDeps {
  readonly params: {
    readonly program: string;
    readonly configuration: string;
    readonly extraConfiguration?: readonly string[];
    readonly finishWithin: number;
    readonly url?: string;
  };
  readonly state: State;
}

/** The program and the configuration paths, which a reload cannot change. */
function runsWith({ program, configuration, extraConfiguration = [] }: Service["params"]): string {
  return [program, configuration, ...extraConfiguration].join(" ");
}

export async function startServer({ daemon, params, state }: Service, args: readonly string[]): Promise<void> {
  await state.set(STATE_KEY, runsWith(params));
  await daemon.start(params.program, args);
}

/**
 * Lets open connections drain first, unless the master has died: the service is then down until this stop has ended.
 */
async function stopServer({ daemon, params }: Service, signal: string): Promise<void> {
  const { identity } = await daemon.adopt();
  await daemon.stop({ signal, to: "leader", graceMs: identity === undefined ? 0 : params.finishWithin });
}

/**
 * The members of `defineDaemon` for a stop, which also ends a server that the cluster has not started. `signal`: the
 * one for a graceful stop.
 */
export function stopsWith(signal: string) {
  return {
    shutdown: ({ params }: Service) => ({ signal, graceMs: params.finishWithin }),
    async stop(service: Service, standard: StandardVerbs): Promise<void> {
      await stopServer(service, signal);
      await standard.stop();
    },
  };
}

/** The error for a configuration that fails the server's own check. */
export function refusal(server: string, why: string, action: "start" | "reload"): AgentError {
  const consequence = action === "reload" ? ", so a restart would fail too" : "";
  return new AgentError("arguments", `${server} rejects its configuration on this node${consequence}: ${why.trim()}`);
}

/** For `preflight`: what the server's refusal of its configuration says is missing. Rethrows any other error. */
export function refusedConfiguration(error: unknown): NotReady {
  if (!isAgentError(error) || error.code !== "arguments") throw error;
  const notReady = error.message;
  if (/Cannot assign requested address/i.test(notReady)) {
    const [, address] = /bind\(\) to \[?([\da-f.:]+)\]?:\d+ failed \(\d+: Cannot assign/i.exec(notReady) ?? [];
    return { notReady, cause: "address", ...(address !== undefined && { addresses: [address] }) };
  }

  // A message names the line of the configuration besides the missing file.
  const [, path] = /["']([/][^"']+)["']|file (\/\S+) :/.exec(notReady)?.filter(Boolean) ?? [];
  const isAboutFile =
    /No such file|unable to (?:load|stat|open)|cannot (?:load|open)|error opening|failed to open/i.test(notReady);
  if (isAboutFile) return path === undefined ? { notReady, cause: "file" } : { notReady, cause: "file", path };

  return { notReady, cause: /host not found|could not resolve/i.test(notReady) ? "name" : "local" };
}

interface Reload {
  /** The arguments for a start. */
  readonly words: readonly string[];
  /** Undefined if the configuration cannot be read. */
  readonly binds: readonly Bind[] | undefined;
  readonly signals: { readonly reload: "SIGHUP" | "SIGUSR2"; readonly stop: string };
}

/**
 * Reloads the server, and waits until the new configuration serves all new requests. A changed program or configuration
 * path needs a restart.
 */
export async function reloadServer(
  service: Service,
  standard: StandardVerbs,
  { words: args, binds, signals }: Reload,
): Promise<void> {
  const { daemon, params, state } = service;
  const before = await socketsOf(service);
  const problem = before && binds && bindProblem(binds, before, params.url);
  if (problem !== undefined) throw new AgentError("generic", problem);

  if ((await state.get(STATE_KEY)) === runsWith(params)) {
    await daemon.signal(signals.reload);
    await untilReplaced(before === undefined ? [] : listening(before), service);
  } else {
    await stopServer(service, signals.stop);
    await startServer(service, args);
  }

  // The reload has already happened, so a shared port is only a monitor warning.
  if (sharedPort(await untilStarted(service)) !== undefined) await state.set(SHARES_KEY, "yes");
  await standard.untilReady().catch((error: unknown) => {
    if (!isAgentError(error)) throw error;
    throw new AgentError("generic", `It has loaded the new configuration, but its url fails. ${error.message}`);
  });
}

/** Also warns while the server shares a port after a reload. */
async function monitorServer(service: Service, standard: StandardVerbs): Promise<ResourceState | ResourceReport> {
  const { state } = service;
  const [seen, shares] = await Promise.all([standard.monitor(), state.get(SHARES_KEY)]);
  if (seen !== "running" || shares === undefined) return seen;
  const other = sharedPort(await socketsOf(service));
  if (other !== undefined)
    return { state: seen, degraded: `Another server gets connections: ${formatPortInUse(other)}` };
  await state.remove(SHARES_KEY);
  return seen;
}

/** Waits until the server has bound its ports. Resolves with its sockets, if they are visible. */
async function untilStarted(deps: PollingDeps): Promise<Sockets | undefined> {
  const sockets = await untilListening(deps);
  if (sockets !== undefined && listening(sockets).length > 0) return sockets;

  await deps.sleep(MIN_UPTIME_MS);
  const { identity, ended } = await deps.daemon.adopt();
  if (identity === undefined) throw new AgentError("generic", `${ended ?? "It exited"}.`);
  return sockets;
}

/** Waits until the server owns its ports exclusively and the URL responds. True if a worker was seen listening. */
export async function untilServing(service: Service, standard: StandardVerbs): Promise<boolean> {
  const sockets = await untilStarted(service);
  const other = sharedPort(sockets);
  if (other !== undefined) throw new AgentError("generic", formatPortInUse(other));

  await standard.untilReady();
  return sockets !== undefined && listening(sockets).length > 0;
}

/** The declarations that both servers share. */
export const WEB_SERVER = {
  traits: { stateless: true, supplies: "service" },
  timeouts: { monitor: "20s", start: "40s", stop: "60s" },
  reloadable: ["configuration", "url", "finishWithin", "revision", "program"],
  configuration: "{configuration}",
  health: "{url}",
  isFull: areWorkersFull,
  monitor: monitorServer,
} as const;
