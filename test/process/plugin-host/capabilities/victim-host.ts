// A node that starts services and is then killed. `victim-host.ts DIRECTORY PROGRAM [ARGUMENT...]` starts the program
// as a daemon, and runs a command that escapes (own session, adopted by PID 1, no environment, `sleep 100000`). It
// prints "up" and waits.

import { join } from "node:path";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";

const [directory = "", program = "", ...args] = process.argv.slice(2);
const { signal } = new AbortController();
const states = openStateStore(join(directory, "state"));
const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
await daemons.of("service", signal).start(program, args);
const hidden = "(setsid env -i sleep 100000 >/dev/null 2>&1 &)";
await runCommand("sh", ["-c", hidden], {}, { signal, childEnvironment: {} });
process.stdout.write("up\n");
setInterval(() => undefined, 60_000);
