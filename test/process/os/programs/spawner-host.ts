// A node that starts a service through its spawner, stops the spawner, and sends it another start. It prints both pids,
// and waits to be killed. Usage: spawner-host.ts DIRECTORY

import { join } from "node:path";
import { processFacts } from "../../../../runtime/os/processes/proc.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { eventually } from "../../../eventually.ts";
import { freshSpawner } from "./spawner-fixture.ts";

const [directory = ""] = process.argv.slice(2);
const spawner = await freshSpawner();
const states = openStateStore(join(directory, "state"));
const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
const { pid } = await daemons.of("kept", new AbortController().signal, undefined, "kept").start("sleep", ["100"]);
if (processFacts(pid)?.parent !== spawner.pid) throw new Error("The spawner was not used.");
await spawner.stop();
void daemons.of("late", new AbortController().signal, undefined, "late").start("sleep", ["100"]);
await eventually(() => daemons.has("late"), "the start is sent");
process.stdout.write(`${pid} ${spawner.pid}\n`);
