// The rules of every agent, and what only this one does. No real command is run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, type ScriptedRun, type TruthfulService, testResourceAgent } from "systole/sdk/testing";
import agent from "./example-service.ts";

const parameters = { program: "/usr/bin/server", arguments: ["--title", "two words"], pidfile: "/run/server.pid" };

/** A machine with start-stop-daemon. It knows the real state, so the kit need not believe `monitor`. */
function machine(): TruthfulService {
  const running = new Set<string>();
  let hangs = false;
  const startStopDaemon: ScriptedRun = (args) => {
    const pidfile = args[args.indexOf("--pidfile") + 1] ?? "";
    if (args[0] === "--status") return { code: running.has(pidfile) ? 0 : world.files.has(pidfile) ? 1 : 3 };
    if (args[0] === "--stop" && hangs && !args.some((arg) => arg.includes("KILL"))) return { code: 2 };
    if (args[0] === "--start") {
      running.add(pidfile);
      world.files.set(pidfile, "4242\n");
    } else {
      running.delete(pidfile);
      world.files.delete(pidfile);
    }
    return {};
  };
  const world = createFakeWorld({ commands: { "start-stop-daemon": startStopDaemon } });
  return {
    world,
    state: () => (running.has(parameters.pidfile) ? "running" : "stopped"),
    kill: () => running.delete(parameters.pidfile),
    hang() {
      hangs = true;
    },
  };
}

testResourceAgent(agent, { parameters, world: machine });

test("a status that the tool cannot tell is a failure, not a stopped service", async () => {
  const world = createFakeWorld({
    files: { [parameters.pidfile]: "4242\n" },
    commands: { "start-stop-daemon": () => ({ code: 4, stderr: "Permission denied" }) },
  });
  assert.deepEqual(await agent.spec.monitor(world.context(parameters)), {
    failed: "start-stop-daemon cannot tell whether it runs (exit code 4): Permission denied",
  });
});
