// Kills the spawner during the operations of a script and of a plugin. None may fail: a failed start bans its resource,
// and a failed stop gets the node fenced.
//
// The spawner is the helper process that starts programs for a busy node. Both agents run one script, which logs its
// action to `runsFile` and then waits for `goFile`. The provider "lab" is that script as an OCF agent, and "systole" is
// a plugin that calls it.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { OCF } from "../../../../runtime/model/cib/ocf-codes.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { AgentOutcome, AgentVerb } from "../../../../runtime/services/calls.ts";
import { exitStatusOf } from "../../../../runtime/services/executor/ocf.ts";
import { eventually } from "../../../eventually.ts";
import { freshSpawner, PATIENCE, startedBy } from "./spawner-fixture.ts";

const directory = realpathSync(mkdtempSync(join(tmpdir(), "spawner-death-")));
const runsFile = join(directory, "runs");
const goFile = join(directory, "go");
const script = join(directory, "lab", "waiting");

mkdirSync(join(directory, "lab"));
writeFileSync(
  script,
  `#!/bin/sh
[ "$1" = meta-data ] && exit 1
echo "$1" >> ${runsFile}
while [ ! -e ${goFile} ] && [ -d ${directory} ]; do sleep 0.05; done
`,
  { mode: 0o755 },
);

// Like many agents, the plugin takes any failure of its check for a negative answer.
writeFileSync(
  join(directory, "waiting.ts"),
  `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "waiting", summary: "Runs a script", parameters: Type.Object({}), permissions: { run: ["${script}"] },
  monitor: ({ run }) => run("${script}", ["monitor"]).then(() => "running", () => "stopped"),
  async start({ run }) { await run("${script}", ["start"]); },
  async stop({ run }) { await run("${script}", ["stop"]); },
});`,
);

const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: join(directory, "state"),
  plugins: ["./waiting.ts"],
  pluginsBase: directory,
  agentFolders: [directory],
  childEnvironment: {},
  sandbox: { requireSandbox: true },
  log: () => undefined,
  onEvent: () => undefined,
  onAttribute: () => undefined,
});
after(async () => {
  await host.close({ stopDaemons: true });
  rmSync(directory, { recursive: true, force: true });
});

let lastId = 0;

/** Repeats a deferred call, as the executor does. */
async function operate(provider: string, verb: AgentVerb): Promise<AgentOutcome> {
  lastId += 1;
  const resource = { id: provider, class: "ocf", provider, type: "waiting" };
  const call = { id: lastId, resource, verb, parameters: {}, meta: {}, timeoutMs: 120_000, intervalMs: 0 };

  const outcome = await host.call("resource-agent", call, { mayDefer: true });
  return "isStarting" in outcome ? await operate(provider, verb) : outcome;
}

/** Returns the exit code of the operation, and the actions for which the script has run. */
async function killSpawnerDuring(t: TestContext, provider: string, verb: AgentVerb) {
  for (const file of [runsFile, goFile]) rmSync(file, { force: true });
  const spawner = await freshSpawner();
  t.after(() => spawner.kill());

  const outcome = operate(provider, verb);
  await eventually(() => existsSync(runsFile) && readFileSync(runsFile, "utf8") !== "", "the script runs", PATIENCE);
  // The spawner answers in order. After this round trip, it has reported the start of the script, if it made that
  // start.
  await startedBy();
  await spawner.kill();
  writeFileSync(goFile, "");

  const { rc } = exitStatusOf(await outcome, false);
  return { rc, runs: readFileSync(runsFile, "utf8").trim().split("\n") };
}

for (const [kind, provider] of [
  ["script", "lab"],
  ["plugin", "systole"],
] as const) {
  test(`the start and the stop of a ${kind} are not interrupted by the death of the spawner`, async (t) => {
    for (const verb of ["start", "stop"] as const)
      assert.deepEqual(await killSpawnerDuring(t, provider, verb), { rc: OCF.ok, runs: [verb] });
  });

  test(`the monitor of a ${kind} is repeated after the death of the spawner`, async (t) => {
    assert.deepEqual(await killSpawnerDuring(t, provider, "monitor"), { rc: OCF.ok, runs: ["monitor", "monitor"] });
  });
}
