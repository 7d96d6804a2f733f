// A server with a command-line tool, here Redis as a cache, with redis-cli. Replace the commands by those of your service.
//
// `$` asks the server whether it works, and `daemon` knows whether its processes live. Do not take that from the tool, a pid file or the
// program's path: a server that hangs, or whose files were replaced, would read as stopped, and the cluster would start it a second time.

import { AgentError, type Dollar, defineResourceAgent, pollUntil, Type, Words } from "systole/sdk";

const POLL_MS = 100;

/** Why the server does not work; undefined if it does. */
async function problemOf($: Dollar, socket: string): Promise<string | undefined> {
  // With nothrow, you read the result yourself. The timeout is for a server that hangs.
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
  // Each command is checked word by word. Placeholders are parameters; a last "..." allows any further arguments.
  permissions: {
    daemon: ["{program} --port 0 --unixsocket {socket} ..."],
    run: ["redis-cli --version", "redis-cli -e -s {socket} PING", "redis-cli -e -s {socket} DBSIZE"],
  },
  timeouts: { monitor: "10s", start: "20s", stop: "20s" },

  // The cluster also probes nodes where the software is not installed. No command is needed to answer "stopped" there.
  async monitor({ $, daemon, params }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (leftBehind.length > 0) return { failed: `processes are left: ${leftBehind.join(", ")}` };
    if (identity === undefined) return "stopped";
    const problem = await problemOf($, params.socket);
    return problem === undefined ? "running" : { failed: problem };
  },

  async start({ $, daemon, params, sleep }) {
    // A command rejects unless its exit code is 0. Where the tool is missing, this fails with "not-installed" before anything runs.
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

  // If this fails or is late, the node is fenced. So it needs neither the tool nor an answer: SIGTERM, and SIGKILL well within the timeout.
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
