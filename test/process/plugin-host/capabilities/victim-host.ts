// A node that has started services and dies: `victim-host.ts FOLDER PROGRAM [ARGUMENT...]` starts the program as a daemon, and one that
// hides (a session of its own, adopted by process 1, no environment, `sleep 100000`) as a program that is run. It says "up" and waits.

import { join } from "node:path";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { Lifetime } from "../../../../runtime/plugin-host/lifetime.ts";

const [folder = "", program = "", ...args] = process.argv.slice(2);
const { signal } = new AbortController();
const states = openStateStore(join(folder, "state"));
const daemons = openDaemons({ states, outputFolder: join(folder, "output"), childEnvironment: {} });
await daemons.of("service", Lifetime.until(signal)).start(program, args);
const hidden = "(setsid env -i sleep 100000 >/dev/null 2>&1 &)";
await runCommand("sh", ["-c", hidden], {}, { signal, childEnvironment: {} });
process.stdout.write("up\n");
setInterval(() => undefined, 60_000);
