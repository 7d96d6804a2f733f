// Resource agent for a program that runs in the foreground.
//
// A monitor costs one read below /proc, and one HTTP request if there is a URL. A start completes as soon as that URL
// responds.

import {
  AgentError,
  checkDaemon,
  type DaemonOptions,
  Duration,
  defineResourceAgent,
  LIMIT_NAMES,
  type ProcessLimits,
  Signal,
  type Static,
  Type,
  Words,
} from "systole/sdk";
import { CLIENTS_COMMAND, hasClients } from "./shared/connections.ts";
import { ReadyUrl, untilReady } from "./shared/http.ts";
import { serverState } from "./shared/web-server.ts";

const LIMIT = `(${LIMIT_NAMES.join("|")})=(\\d{1,15}|unlimited)`;

function readLimits(text: string): ProcessLimits {
  const pairs = [...text.matchAll(new RegExp(LIMIT, "g"))];
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value === "unlimited" ? value : Number(value)]));
}

function readEnvironment(args: readonly string[]): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const word of args) {
    const split = word.indexOf("=");
    if (split < 1)
      throw new AgentError("not-configured", `The parameter environment has "${word}", which is not NAME=value.`);
    environment[word.slice(0, split)] = word.slice(split + 1);
  }
  return environment;
}

const parameters = Type.Object({
  program: Type.String({ description: "Absolute path of the program, or its name in PATH", minLength: 1 }),
  arguments: Words("Arguments of the program", { default: [] }),
  directory: Type.String({ description: "Working directory", default: "/" }),
  environment: Words("Environment variables, as NAME=value", { default: [] }),
  user: Type.Optional(
    Type.String({ description: "User to run as; by default the node's, usually root", minLength: 1 }),
  ),
  group: Type.Optional(Type.String({ description: "Primary group; by default that of the user", minLength: 1 })),
  limits: Type.Optional(
    Type.String({
      description: "Resource limits, as NAME=value: `nofile=65536 core=unlimited`",
      title: `limits such as nofile=65536 or core=unlimited, separated by spaces. The names are ${LIMIT_NAMES.join(", ")}`,
      pattern: `^ *(${LIMIT}( +|$))*$`,
    }),
  ),
  readyUrl: ReadyUrl("service"),
  stopSignal: Signal("Signal for a graceful stop", { default: "SIGTERM" }),
  killAfter: Type.Optional(
    Duration("Grace period before SIGKILL. Without it, 5s, and longer while the program saves data"),
  ),
  logFile: Type.Optional(
    Type.String({
      description: "File to append the output to; by default its end is kept in the node's state directory",
    }),
  ),
});

function daemonOptions(params: Static<typeof parameters>): DaemonOptions {
  const { directory, environment, user, group, limits, logFile } = params;
  return {
    directory,
    env: readEnvironment(environment),
    ...(user === undefined ? {} : { user }),
    ...(group === undefined ? {} : { group }),
    ...(limits === undefined ? {} : { limits: readLimits(limits) }),
    ...(logFile === undefined ? {} : { logFile }),
  };
}

function portsOf(url: string | undefined): string[] {
  if (url === undefined) return [];
  const { port, protocol } = new URL(url);
  return [port || (protocol === "https:" ? "443" : "80")];
}

/** The resources whose start no monitor has followed yet. */
const starting = new Set<string>();

export default defineResourceAgent({
  name: "process",
  summary: "Runs a program in the foreground and monitors it",
  parameters,
  reloadable: ["readyUrl", "stopSignal", "killAfter"],
  permissions: {
    run: [CLIENTS_COMMAND],
    daemon: ["{program}"],
    env: ["{environment}"],
    user: ["{user}"],
    group: ["{group}"],
    limits: ["*"],
    net: ["{readyUrl}"],
    write: ["{logFile}"],
  },
  timeouts: { monitor: "10s", start: "20s", stop: "20s" },
  async monitor(ctx) {
    const daemon = starting.delete(ctx.resource) ? await ctx.daemon.adopt() : undefined;
    // Otherwise the start would wait for it until its timeout.
    if (daemon?.ended !== undefined && daemon.leftBehind.length === 0) return { failed: daemon.ended, final: true };

    // Nothing tells a program that leaves connections waiting from one that hangs.
    return await serverState(
      ctx,
      ctx.params.readyUrl,
      async (symptom) => symptom === "dropped" && (await hasClients(ctx.run, portsOf(ctx.params.readyUrl))),
    );
  },
  preflight: async (ctx) => checkDaemon(ctx, ctx.params.program, ctx.params.arguments, daemonOptions(ctx.params)),
  async start({ daemon, fetch, params, remainingMs, resource, sleep }) {
    await daemon.start(params.program, params.arguments, daemonOptions(params));
    if (params.readyUrl !== undefined) await untilReady(params.readyUrl, { daemon, fetch, remainingMs, sleep });
    starting.add(resource);
  },
  async stop({ daemon, params, resource }) {
    starting.delete(resource);
    const { stopSignal: signal, killAfter } = params;
    await daemon.stop({ signal, ...(killAfter === undefined ? {} : { graceMs: killAfter }) });
  },
});
