// A service that is controlled with a command-line tool, here Debian's start-stop-daemon. Replace the commands by those of your tool.

import { defineResourceAgent, Type, Words } from "systole/sdk";

/** Exit codes of `start-stop-daemon --status`. Any other one means that it cannot tell. */
const STATUS = { running: 0, died: 1, stopped: 3 };

export default defineResourceAgent({
  name: "example-service",
  summary: "Runs a server in the background with start-stop-daemon",
  parameters: Type.Object({
    program: Type.String({ description: "Path of a binary that stays in the foreground; not a script", pattern: "^/" }),
    arguments: Words("Its arguments", { default: [] }),
    pidfile: Type.String({
      description: "Where its process id is kept; another file for each resource",
      pattern: "^/",
    }),
  }),
  // Each command is checked word by word. Placeholders are parameters; a last "..." allows any further arguments.
  permissions: {
    run: [
      "start-stop-daemon --status --pidfile {pidfile} --exec {program}",
      "start-stop-daemon --start --oknodo --background --make-pidfile --pidfile {pidfile} --exec {program} -- ...",
      "start-stop-daemon --stop --oknodo --retry TERM/10/KILL/5 --remove-pidfile --pidfile {pidfile} --exec {program}",
    ],
    read: ["{pidfile}"],
  },
  timeouts: { monitor: "10s", start: "20s", stop: "30s" },

  async monitor({ $, fs, params: { program, pidfile } }) {
    // The cluster also probes nodes where the software is not installed. The service is stopped there, not failed.
    if ((await fs.readText(pidfile)) === undefined) return "stopped";
    // A command rejects unless its exit code is 0. With nothrow, you read the code yourself.
    const { exitCode, stderr } = await $`start-stop-daemon --status --pidfile ${pidfile} --exec ${program}`.nothrow();
    if (exitCode === STATUS.running) return "running";
    if (exitCode === STATUS.died || exitCode === STATUS.stopped) return "stopped";
    // Never read an error as "stopped": the cluster would start the service a second time.
    return { failed: `start-stop-daemon cannot tell whether it runs (exit code ${exitCode}): ${stderr.trim()}` };
  },

  // No shell is involved. A value is always one argument, and an array is one argument for each element.
  async start({ $, params }) {
    const service = ["--pidfile", params.pidfile, "--exec", params.program];
    await $`start-stop-daemon --start --oknodo --background --make-pidfile ${service} -- ${params.arguments}`;
  },

  // If this rejects or is late, the node is fenced. So it does not ask the server, which may hang, and it kills well within its timeout.
  async stop({ $, fs, params }) {
    if ((await fs.readText(params.pidfile)) === undefined) return;
    const service = ["--pidfile", params.pidfile, "--exec", params.program];
    await $`start-stop-daemon --stop --oknodo --retry TERM/10/KILL/5 --remove-pidfile ${service}`;
  },
});
