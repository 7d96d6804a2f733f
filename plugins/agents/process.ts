// Resource agent for a program that runs in the foreground.
//
// A monitor costs one read below /proc, and one HTTP request if there is a URL. A start completes as soon as that URL responds.

import { AgentError, Duration, defineResourceAgent, Signal, Type, Words } from "systole/sdk";
import { untilReady } from "./shared/http.ts";
import { serverState } from "./shared/web-server.ts";

/** A misconfigured program usually exits at once. This is within the second for which a waiting command observes a start. */
const EARLY_MONITOR_MS = 750;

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

export default defineResourceAgent({
  name: "process",
  summary: "Runs a program in the foreground and monitors it",
  parameters: Type.Object({
    program: Type.String({ description: "Absolute path of the program, or its name in PATH", minLength: 1 }),
    arguments: Words("Arguments of the program", { default: [] }),
    directory: Type.String({ description: "Working directory", default: "/" }),
    environment: Words("Environment variables, as NAME=value", { default: [] }),
    readyUrl: Type.Optional(
      Type.String({
        description:
          "Health check URL. The service counts as started and healthy while it responds with a status below 400",
        pattern: "^https?://",
      }),
    ),
    stopSignal: Signal("Signal for a graceful stop", { default: "SIGTERM" }),
    killAfter: Duration("Grace period before SIGKILL", { defaultMs: 5_000 }),
    logFile: Type.Optional(
      Type.String({
        description: "File to append the output to; by default the last MiB is kept in the node's state directory",
      }),
    ),
  }),
  permissions: {
    daemon: ["{program}"],
    env: ["{environment}"],
    net: ["{readyUrl}"],
    write: ["{logFile}"],
    schedule: true,
  },
  timeouts: { monitor: "10s", start: "20s", stop: "20s" },
  monitor: (ctx) => serverState(ctx, ctx.params.readyUrl),
  async start({ daemon, fetch, params, remainingMs, schedule, sleep }) {
    await daemon.start(params.program, params.arguments, {
      directory: params.directory,
      env: readEnvironment(params.environment),
      ...(params.logFile === undefined ? {} : { logFile: params.logFile }),
    });
    if (params.readyUrl !== undefined) await untilReady(params.readyUrl, { daemon, fetch, remainingMs, sleep });
    await schedule.recheck(EARLY_MONITOR_MS);
  },
  async stop({ daemon, params }) {
    await daemon.stop({ signal: params.stopSignal, graceMs: params.killAfter });
  },
});
