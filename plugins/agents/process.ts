// Resource agent for a program that runs in the foreground.
//
// A monitor costs one read below /proc, and one HTTP request if there is a URL. A start completes as soon as that URL
// responds.

import {
  AgentError,
  type DaemonCommand,
  Duration,
  defineDaemon,
  findCopies,
  LIMIT_NAMES,
  type ProcessLimits,
  Signal,
  type Static,
  Type,
  urlProblem,
  Words,
} from "systole/sdk";
import { CLIENTS_COMMAND, hasClients } from "./shared/connections.ts";
import { portOf, ReadyUrl, servingUrl } from "./shared/http.ts";

const ABSOLUTE_PATH = { pattern: "^/", title: "an absolute path" };
const LOOPBACK_URL = /^https?:\/\/(127\.[\d.]+|localhost|\[::1\])([:/]|$)/;
/** The timeout for a server that already has the port of `readyUrl`. A slower one does not count as healthy. */
const STRANGER_TIMEOUT_MS = 1_000;
const LIMIT = `(${LIMIT_NAMES.join("|")})=(\\d{1,15}|unlimited)`;

function readLimits(text: string): ProcessLimits {
  const pairs = [...text.matchAll(new RegExp(LIMIT, "g"))];
  return Object.fromEntries(pairs.map(([, name, value]) => [name, value === "unlimited" ? value : Number(value)]));
}

function readEnvironment(args: readonly string[]): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const [index, word] of args.entries()) {
    const split = word.indexOf("=");
    if (split < 1)
      throw new AgentError("not-configured", `Word ${index + 1} of the parameter environment is not NAME=value.`);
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
  configurationFiles: Type.Optional(Words("Files that configure the program", { each: ABSOLUTE_PATH })),
  dataPaths: Type.Optional(
    Words("Files and directories with its data, which no other instance may write", { each: ABSOLUTE_PATH }),
  ),
});

function commandOf(params: Static<typeof parameters>): DaemonCommand {
  const { directory, environment, user, group, limits, logFile } = params;
  return {
    program: params.program,
    args: params.arguments,
    directory,
    env: readEnvironment(environment),
    ...(user === undefined ? {} : { user }),
    ...(group === undefined ? {} : { group }),
    ...(limits === undefined ? {} : { limits: readLimits(limits) }),
    ...(logFile === undefined ? {} : { logFile }),
  };
}

export default defineDaemon({
  name: "process",
  summary: "Runs a program in the foreground and monitors it",
  parameters,
  reloadable: ["readyUrl", "stopSignal", "killAfter", "configurationFiles"],
  permissions: {
    run: [CLIENTS_COMMAND],
    daemon: ["{program}"],
    env: ["{environment}"],
    user: ["{user}"],
    group: ["{group}"],
    limits: ["*"],
    write: ["{logFile}"],
    net: ["{readyUrl}"],
  },
  timeouts: { monitor: "10s", start: "20s", stop: "20s" },
  command: ({ params }) => commandOf(params),
  // Another process with the same command may be another service. So look for copies only if a URL or data paths
  // identify this one.
  copies: ({ params }) => servingUrl(params.readyUrl) ?? (params.dataPaths?.length ? {} : undefined),
  configuration: "{configurationFiles}",
  data: "{dataPaths}",
  paths: ({ params: { configurationFiles, dataPaths } }) =>
    (configurationFiles ?? dataPaths) === undefined
      ? { incomplete: "The files of a program are not known. Set configurationFiles and dataPaths." }
      : { configuration: configurationFiles ?? [], data: dataPaths ?? [] },
  health: "{readyUrl}",
  // Refuses a start if a process outside the cluster already answers `readyUrl` as healthy. It is a copy of the
  // service, or would answer in the program's place. Merely holding the port is allowed, as a proxy does.
  async validate(ctx) {
    const { readyUrl = "" } = ctx.params;
    const criteria = LOOPBACK_URL.test(readyUrl) ? servingUrl(readyUrl) : undefined;
    const listeners = criteria === undefined ? [] : await findCopies(ctx, "", [], [], criteria);
    const stranger = listeners.find(({ startedBy }) => startedBy === "other");
    if (stranger === undefined || (await urlProblem(ctx.fetch, readyUrl, { timeoutMs: STRANGER_TIMEOUT_MS }))) return;

    const name = `${stranger.name} (pid ${stranger.identity?.pid})`;
    const remedy = "If it is this service, stop it. Otherwise set readyUrl to a port of the program's own.";
    throw new AgentError("generic", `${name} already answers ${readyUrl}, but the cluster did not start it. ${remedy}`);
  },
  // Only dropped connections show a full server. A program that leaves them waiting looks the same as one that hangs.
  isFull: async ({ params, run }, symptom) =>
    symptom === "dropped" && params.readyUrl !== undefined && (await hasClients(run, [portOf(params.readyUrl)])),
  shutdown: ({ params: { stopSignal: signal, killAfter } }) =>
    killAfter === undefined ? { signal } : { signal, graceMs: killAfter },
});
