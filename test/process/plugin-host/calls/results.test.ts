// How the paths and the report that a plugin in the sandbox returns are checked.
//
// The agent's `paths` returns the JSON in its parameter `input`. With the input 0, it tries to write its state.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { systole } from "../../../unit/cli/fake-node.ts";

const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-results-")));
const agentFile = join(directory, "probe.ts");

writeFileSync(
  agentFile,
  `import { defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "probe", summary: "Probes", strict: true,
  parameters: Type.Object({ input: Type.String(), word: Secret("A secret", { default: "hush-hush" }) }),
  permissions: { read: ["${directory}/etc/*", "/srv/absent"] },
  async monitor() {
    const figures = { kept: 1, big: 1n, nan: NaN, get thrown() { throw new Error("oops"); } };
    figures.cycle = figures;
    return { state: "running", figures, failover: figures, detail: "x".repeat(2e6), get degraded() { throw 1; } };
  },
  async start() {}, async stop() {},
  async paths({ params, state }) {
    if (params.input === "0") await state.set("key", "value");
    return JSON.parse(params.input);
  },
});`,
);

const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: join(directory, "state"),
  plugins: ["./probe.ts"],
  pluginsBase: directory,
  agentFolders: [],
  childEnvironment: {},
  sandbox: { requireSandbox: true },
  cluster: { nodes: () => [], instances: () => [], attribute: () => undefined },
  log: () => undefined,
  onEvent: () => undefined,
  onAttribute: () => undefined,
});

after(async () => {
  await host.close({ stopDaemons: true });
  rmSync(directory, { recursive: true, force: true });
});

let calls = 0;
function callWith(input: unknown) {
  const resource = { id: "first", class: "ocf", provider: "systole", type: "probe" };
  const parameters = { input: JSON.stringify(input) };
  return { id: ++calls, resource, parameters, meta: {}, timeoutMs: 60_000, intervalMs: 0 };
}

test("declared configuration files outside the read permission are restricted", async () => {
  const etc = join(directory, "etc");
  mkdirSync(etc);
  symlinkSync("main.conf", `${etc}/inside`);
  symlinkSync(agentFile, `${etc}/outside`);
  const restricted = [agentFile, `${etc}/outside`, `${etc}/../probe.ts`];
  const refused = ["relative", `${etc}/hush-hush`];

  const found = await host.paths(
    callWith({
      configuration: [`${etc}/inside`, ...restricted, ...refused],
      data: ["/srv/absent", "relative"],
      replicated: ["/opt/x"],
    }),
  );
  assert.equal(found?.paths.filter(({ isRestricted }) => isRestricted).length, restricted.length);
  assert.deepEqual(
    found.paths.filter(({ isRestricted }) => !isRestricted),
    [
      { kind: "configuration", path: `${etc}/inside`, realPath: `${etc}/main.conf` },
      { kind: "data", path: "/srv/absent", realPath: "/srv/absent" },
      { kind: "replicated", path: "/opt/x", realPath: "/opt/x" },
    ],
  );
  assert.equal(found.problems.length, refused.length + 1);
  assert.doesNotMatch(found.problems.join(), /hush-hush/);

  const many = Array.from({ length: 257 }, (_, index) => `${etc}/${index}`);
  for (const answer of [{ data: many }, { data: "/srv/absent" }, { incomplete: "It is not mounted." }])
    assert.equal((await host.paths(callWith(answer)))?.problems.length, 1);
  assert.match(String((await host.paths(callWith(0)))?.problems), /ctx\.state\.set/);
});

async function agentRun(verb: string, input: string) {
  const state = join(directory, verb);
  const { out } = await systole([
    "agent",
    "run",
    verb,
    agentFile,
    "--json",
    "--state",
    state,
    "--params",
    `input=${input}`,
  ]);
  return JSON.parse(out);
}

test("agent run shows the paths", async () => {
  const { exitCode, paths } = await agentRun("paths", '{"data":["/srv/absent"]}');
  assert.deepEqual([exitCode, paths[0].path], [0, "/srv/absent"]);
});

test("the malformed parts of a report are dropped, and the rest is kept", async () => {
  const { exitCode, calls } = await agentRun("monitor", "0");
  assert.deepEqual([exitCode, calls[0].report.figures], [0, { kept: 1 }]);
});
