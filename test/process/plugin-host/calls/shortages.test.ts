// Tests monitors on a node that lacks tasks, memory or file descriptors, on the real plugin host.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { processFacts } from "../../../../runtime/os/processes/proc.ts";
import { useForklessSpawn } from "../../../../runtime/os/programs/spawn.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import { isUnknownAnswer } from "../../../../runtime/services/executor/unknown-states.ts";
import { readingOf } from "../../../../runtime/services/start-records/readings.ts";
import { eventually } from "../../../eventually.ts";
import { createTaskGroup, requiresTaskLimits } from "../../../lab/task-limits.ts";

/** Its monitor runs a program. The parameter `reaction` says what it does if that cannot start. */
const PLUGIN = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "app", summary: "Sleeps", parameters: Type.Object({ file: Type.String(), reaction: Type.String() }),
  permissions: { daemon: ["sleep"], write: ["{file}"], run: ["true"] },
  async monitor({ run, sleep, params: { reaction } }) {
    try {
      await run("true", [], { allowFailure: true });
      return "promoted";
    } catch (error) {
      if (reaction === "throw") throw error;
      if (reaction === "hang") await sleep(600_000);
      return reaction === "failed" ? { failed: "no answer" } : reaction;
    }
  },
  async start({ daemon, fs, params }) { await fs.writeText(params.file, String((await daemon.start("sleep", ["600"])).pid)); },
  async stop({ daemon, run }) { await run("true", []); await daemon.stop(); },
  promotion: { async promote() {}, async demote() {} },
});`;

/** Its monitor evaluates the file `check`. */
const SCRIPT = `#!/bin/sh
[ "$1" != monitor ] || . "$OCF_RESKEY_check"
`;

function openSite(t: TestContext, provider: "systole" | "lab", reaction = "") {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-shortage-")));
  const at = (path: string) => join(directory, path);
  mkdirSync(at("agents/lab"), { recursive: true });
  writeFileSync(at("agents/lab/app"), SCRIPT, { mode: 0o755 });
  writeFileSync(at("app.ts"), PLUGIN);
  writeFileSync(at("check"), "exit 0");

  const ignore = () => undefined;
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: at("state"),
    plugins: provider === "systole" ? ["./app.ts"] : [],
    pluginsBase: directory,
    agentFolders: [at("agents")],
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: ignore,
    onEvent: ignore,
    onAttribute: ignore,
  });
  t.after(async () => {
    useForklessSpawn(undefined);
    await host.close({ stopDaemons: true });
    rmSync(directory, { recursive: true });
  });

  const parameters: Record<string, string> =
    provider === "lab" ? { check: at("check") } : { file: at("pid"), reaction };
  const resource = { id: "app", class: "ocf", provider, type: "app" };
  const call = async (verb: AgentCall["verb"], timeoutMs = 120_000) => {
    const request = { id: 1, resource, verb, parameters, meta: {}, timeoutMs, intervalMs: 0 };
    let outcome = await host.call("resource-agent", request);
    while ("isStarting" in outcome) outcome = await host.call("resource-agent", request);
    if ("doubt" in outcome && verb === "stop") return outcome.doubt;
    return isUnknownAnswer(outcome) ? `cannot tell, was ${outcome.lastState}` : readingOf(outcome);
  };
  return { at, call };
}

function refuseStarts(code: string): void {
  useForklessSpawn(() => {
    throw Object.assign(new Error("refused"), { code });
  });
}

for (const code of ["EAGAIN", "ENOMEM", "EMFILE", "ENFILE"]) {
  test(`a script that cannot start for ${code} cannot tell, with or without a start record`, async (t) => {
    const { call } = openSite(t, "lab");
    refuseStarts(code);
    assert.equal(await call("monitor"), "cannot tell, was undefined");

    useForklessSpawn(undefined);
    await call("start");
    refuseStarts(code);
    assert.equal(await call("monitor"), "cannot tell, was running");

    useForklessSpawn(undefined);
    assert.equal(await call("monitor"), "active");
  });
}

for (const reaction of ["throw", "failed", "stopped", "running", "hang"]) {
  test(`a primary keeps its role if its program cannot start, and its agent's reaction is "${reaction}"`, async (t) => {
    const { call } = openSite(t, "systole", reaction);
    for (const verb of ["start", "promote", "monitor"] as const) await call(verb);
    refuseStarts("EAGAIN");
    // The monitor that hangs is given up shortly before this timeout.
    assert.equal(await call("monitor", reaction === "hang" ? 5_000 : undefined), "cannot tell, was promoted");
  });
}

test("a stop whose program cannot start is to be repeated only in a shortage", async (t) => {
  const { call } = openSite(t, "systole", "failed");
  await call("start");
  refuseStarts("EAGAIN");
  assert.equal(await call("stop"), "uncallable");
  refuseStarts("E2BIG");
  assert.notEqual(await call("stop"), "uncallable");
});

test("a monitor fails if its program cannot start for another reason, or if its daemon has ended", async (t) => {
  const { at, call } = openSite(t, "systole", "failed");
  for (const verb of ["start", "monitor"] as const) await call(verb);
  refuseStarts("E2BIG");
  assert.equal(await call("monitor"), "failed");

  const pid = Number(readFileSync(at("pid"), "utf8"));
  process.kill(pid);
  await eventually(() => processFacts(pid)?.ended !== false, "the daemon has ended");
  refuseStarts("EAGAIN");
  assert.equal(await call("monitor"), "failed");
});

const skip = requiresTaskLimits();

test("a script cannot tell if the limit of tasks refuses one of its own forks", { skip }, async (t) => {
  const { limitFile: limit, dissolve } = createTaskGroup([`${process.pid}`]);
  t.after(dissolve);

  const { at, call } = openSite(t, "lab");
  await call("start");
  writeFileSync(at("check"), `trap 'echo max >${limit}; exit 7' EXIT; echo 0 >${limit}; /bin/true; :`);
  assert.equal(await call("monitor"), "cannot tell, was running");

  writeFileSync(at("check"), "exit 7");
  assert.equal(await call("monitor"), "stopped");
});
