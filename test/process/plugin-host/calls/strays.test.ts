// The search for stray copies by the real plugin host: what counts as one, and that the search leaves no trace.
//
// A stray copy is a service that runs where the cluster has it stopped. The scope of a search is "light" (wakes no idle
// agent without a sign of the service), "full" (asks plugins and units) or "scripts" (also asks scripts).

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-strays-"));
/** The attributes and rechecks that agents have requested. A search must drop them. */
const changes: string[] = [];

/** An agent whose monitor tries to write, and returns the state that the parameter `does` names. */
const plugin = (
  name: string,
  more = "",
) => `import { AgentError, defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "${name}", summary: "Does as it is told",
  parameters: Type.Object({ does: Type.String(), word: Secret("A secret", { default: "hush-hush" }) }),
  permissions: { write: ["${directory}/made"], promotionScore: true, schedule: true, attributes: ["seen"] },
  async monitor({ attributes, fs, params: { does }, promotionScore, schedule, state }) {
    if (does === "write") await fs.writeText("${directory}/made", "");
    if (does === "lack") throw new AgentError("not-installed", "There is no server.");
    await Promise.all([state.set("does", does), promotionScore(1), attributes.set("seen", "1"), schedule.recheck(1)]);
    return does === "fail" ? { failed: "Its pid file is stale." } : await state.get("does");
  },
  async start() {}, async stop() {}, ${more}
});`;
writeFileSync(join(directory, "plain.ts"), plugin("plain"));
writeFileSync(
  join(directory, "own.ts"),
  plugin("own", 'strayCheck: async ({ params }) => (params.does === "fail" ? params.word + " runs." : undefined)'),
);
mkdirSync(join(directory, "agents/lab"), { recursive: true });
writeFileSync(
  join(directory, "agents/lab/script"),
  `#!/bin/sh\n[ "$1" = monitor ] || exit 3\ntouch ${directory}/asked\nexit "$OCF_RESKEY_code"\n`,
  { mode: 0o755 },
);

const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: join(directory, "state"),
  plugins: ["./plain.ts", "./own.ts"],
  pluginsBase: directory,
  agentFolders: [join(directory, "agents")],
  childEnvironment: {},
  sandbox: { requireSandbox: true },
  cluster: { nodes: () => [], instances: () => [], attribute: () => undefined },
  log: () => undefined,
  onEvent: () => undefined,
  onAttribute: (name) => changes.push(name),
  onRecheck: (resource) => changes.push(resource),
});

after(async () => {
  await host.close({ stopDaemons: true });
  rmSync(directory, { recursive: true, force: true });
});

const identityOf = (type: string) => ({ id: "r", class: "ocf", provider: type === "script" ? "lab" : "systole", type });
const find = (type: string, parameters: Record<string, string>, scope = "full") =>
  host.findStray({ resource: identityOf(type), parameters, meta: {}, scope });
const stateOf = async (...args: Parameters<typeof find>) => (await find(...args)).state;

test("of a monitor, only running and promoted count, and its writes are dropped or refused", async () => {
  const expected = {
    running: "running",
    promoted: "running",
    stopped: "absent",
    fail: "absent",
    lack: "absent",
    babble: "unknown",
    write: "unknown",
  };
  for (const [does, state] of Object.entries(expected)) assert.equal(await stateOf("plain", { does }), state, does);

  const states = join(directory, "state/plugins/state");
  assert.deepEqual(
    [existsSync(join(directory, "made")), existsSync(states) ? readdirSync(states) : [], changes],
    [false, [], []],
  );
  assert.deepEqual(host.startedResources(), []);
});

test("a strayCheck replaces the monitor, and its reason keeps secrets", async () => {
  assert.deepEqual(await find("own", { does: "fail" }), { state: "running", reason: "****** runs." });
  assert.equal(await stateOf("own", { does: "running" }), "absent");
});

test("a script is asked only on request", async () => {
  for (const scope of ["light", "full"]) assert.equal(await stateOf("script", { code: "0" }, scope), "unknown");
  assert.equal(existsSync(join(directory, "asked")), false);

  for (const [code, state] of Object.entries({ 0: "running", 8: "running", 7: "absent", 1: "absent" }))
    assert.equal(await stateOf("script", { code }, "scripts"), state, code);
  assert.deepEqual(host.startedResources(), []);
});

test("a proven copy of a daemon counts, and keeps running", async (t) => {
  const data = join(directory, "data");
  writeFileSync(data, "");
  const parameters = { program: "/usr/bin/tail", arguments: `-f ${data}`, dataPaths: data };
  assert.equal(await stateOf("process", parameters), "absent");

  const copy = spawn("/usr/bin/tail", ["-f", data], { cwd: "/", stdio: "ignore" });
  t.after(() => copy.kill());
  await once(copy, "spawn");
  assert.match((await find("process", parameters)).reason ?? "", new RegExp(`pid ${copy.pid}`));
  assert.equal(copy.signalCode ?? copy.exitCode, null);
});

test("a light round wakes an idle agent only for a sign of its service", async () => {
  const resource = identityOf("filesystem");
  const [absent, mounted] = [`${directory}/none`, "/proc"].map((path) => ({ device: "proc", directory: path }));
  assert.equal(await stateOf("filesystem", absent), "absent");
  await eventually(() => host.isIdle(resource), "the agent has exited");

  assert.deepEqual([await stateOf("filesystem", absent, "light"), host.isIdle(resource)], ["unknown", true]);
  assert.equal(await stateOf("filesystem", mounted, "light"), "running");
});
