// Example agent for a server with a command-line tool: Redis as a cache, with redis-cli. Replace the commands with those of your service.
//
// `$` checks the server's health, and `daemon` tracks whether its processes are alive. Do not infer that from the tool, a pid file or the program's path: a
// server that hangs, or whose files were replaced, would read as stopped, and the cluster would start it a second time.

import { AgentError, type Dollar, defineResourceAgent, pollUntil, Type, Words } from "systole/sdk";

const POLL_MS = 100;

/** Returns why the server is unhealthy, or undefined. */
async function problemOf($: Dollar, socket: string): Promise<string | undefined> {
  // nothrow lets you inspect the exit code. The timeout covers a server that hangs.
  const { exitCode, stdout, stderr } = await $`redis-cli -e -s ${socket} PING`.timeout("5s").nothrow();
  if (exitCode === 0 && stdout.trim() === "PONG") return undefined;
  return `PING failed: ${(stderr || stdout).trim() || "no answer"}`;
}

export default defineResourceAgent({
  name: "example-service",
  summary: "Runs Redis as a cache, and asks it with redis-cli",
  parameters: Type.Object({
    socket: Type.String({ description: "Path of its Unix socket; another one for each resource", pattern: "^/" }),
    program: Type.String({
      description: "The server, or a script that runs it in the foreground",
      default: "redis-server",
    }),
    arguments: Words("Further arguments of the server", { default: [] }),
  }),
  // Commands are checked argument by argument. Placeholders refer to parameters; a final "..." allows any further arguments.
  permissions: {
    daemon: ["{program} --port 0 --unixsocket {socket} ..."],
    run: ["redis-cli --version", "redis-cli -e -s {socket} PING", "redis-cli -e -s {socket} DBSIZE"],
  },
  timeouts: { monitor: "10s", start: "20s", stop: "20s" },

  // The cluster also probes nodes without the software, so "stopped" must need no command.
  async monitor({ $, daemon, params }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (leftBehind.length > 0) return { failed: `processes are left: ${leftBehind.join(", ")}` };
    if (identity === undefined) return "stopped";
    const problem = await problemOf($, params.socket);
    return problem === undefined ? "running" : { failed: problem };
  },

  async start({ $, daemon, params, sleep }) {
    // A command rejects unless it exits with 0. If the tool is missing, this fails with "not-installed" before anything runs.
    await $`redis-cli --version`;
    const options = ["--port", "0", "--unixsocket", params.socket, "--save", ""];
    await daemon.start(params.program, [...options, ...params.arguments]);
    await pollUntil({ sleep }, { interval: POLL_MS }, async () => {
      if ((await problemOf($, params.socket)) === undefined) return true;
      const { identity, ended } = await daemon.adopt();
      if (identity === undefined) throw new AgentError("generic", `${params.program} ended at its start: ${ended}`);
      return false;
    });
  },

  // If this fails or times out, the node is fenced. So it relies only on signals: SIGTERM, then SIGKILL well within the timeout.
  async stop({ daemon }) {
    await daemon.stop({ graceMs: 5_000 });
  },

  actions: {
    keys: {
      summary: "Count the keys in the cache",
      // No shell is involved: a value is always one argument, whatever it contains.
      async run({ $, params }) {
        const { stdout } = await $`redis-cli -e -s ${params.socket} DBSIZE`;
        return `The cache has ${stdout.trim()} keys.`;
      },
    },
  },
});
