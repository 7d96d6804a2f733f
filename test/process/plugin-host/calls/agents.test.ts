// Tests that a resource is stopped with the parameters that started it: after a change, after deletion, and in the
// node's next incarnation.
//
// The service of these agents is a file: it runs while the parameter `file` exists. "other" is a second agent like
// "marker", and "fluid" can also reload.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { PluginHost } from "../../../../runtime/plugin-host/types.ts";
import type { AgentOutcome, AgentVerb } from "../../../../runtime/services/calls.ts";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "systole-agents-")));
const hosts: PluginHost[] = [];
const logged: string[] = [];
after(async () => {
  for (const opened of hosts) await opened.close({ stopDaemons: true });
  rmSync(folder, { recursive: true, force: true });
});

/** Undeclared requests of a plugin, each with the missing manifest line. */
const UNDECLARED_CALLS = {
  'ctx.run("ip")': 'run: ["ip"]',
  "ctx.daemon.adopt()": 'daemon: ["..."]',
  'ctx.daemon.start("redis-server")': 'daemon: ["redis-server"]',
  'ctx.fetch("http://127.0.0.1/x")': 'net: ["http://127.0.0.1/x"]',
  'ctx.tcp.connect({ host: "db", port: 5432 })': 'net: ["db:5432/tcp"]',
  'ctx.udp.bind({ address: "127.0.0.1", port: 9 }, () => {})': 'net: ["127.0.0.1:9/udp"]',
  'ctx.attributes.set("colour", "red")': 'attributes: ["colour"]',
  'ctx.attributes.get("colour", "n2")': 'attributes: ["colour"]',
  "ctx.cluster.instances()": "cluster: true",
  'ctx.processes.find({ marker: "A=b" })': 'processes: ["A=b"]',
  "ctx.promotionScore(5)": "promotionScore: true",
  'ctx.fs.readText("/etc/hostname")': 'read: ["/etc/hostname"]',
};

/** Keeps a marker file, reports its stored state, and can be made to use undeclared capabilities. */
const marker = (name: string): string => `import { defineResourceAgent, Type } from "systole/sdk";
const wishes: Record<string, (ctx: any) => unknown> = {
  ${Object.keys(UNDECLARED_CALLS)
    .map((wish) => `${JSON.stringify(wish)}: (ctx) => ${wish},`)
    .join("\n  ")}
};
export default defineResourceAgent({
  name: ${JSON.stringify(name)}, summary: "Keeps a file", permissions: { read: ["{file}"], write: ["{file}"] },
  parameters: Type.Object({
    file: Type.String({ pattern: "^/" }), text: Type.String({ default: "x" }), does: Type.Optional(Type.String()),
  }),
  async monitor(ctx) {
    const { fs, log, params, state } = ctx;
    log.info("state of " + (await state.get("who")));
    if (params.does !== undefined) await wishes[params.does]?.(ctx);
    if ((await fs.readText(params.file)) === undefined) return "stopped";
    return (await state.get("promoted")) === undefined ? "running" : "promoted";
  },
  async start(ctx) {
    const { fs, params, state } = ctx;
    if (params.does !== undefined) await wishes[params.does]?.(ctx);
    await state.set("who", ${JSON.stringify(name)});
    await fs.writeText(params.file, params.text);
  },
  async stop(ctx) {
    const { fs, params } = ctx;
    if (params.does !== undefined) await wishes[params.does]?.(ctx);
    await fs.remove(params.file);
  },
  promotion: {
    async promote({ fs, params, state }) { await fs.writeText(params.file, params.text); await state.set("promoted", "yes"); },
    async demote({ state }) { await state.remove("promoted"); },
  },
});`;
writeFileSync(join(folder, "marker.ts"), marker("marker"));
writeFileSync(join(folder, "other.ts"), marker("other"));
const reload = "async reload({ fs, params }) { await fs.writeText(params.file, params.text); },";
writeFileSync(join(folder, "fluid.ts"), marker("fluid").replace("promotion: {", `${reload}\n  promotion: {`));

const PLUGINS = ["./marker.ts", "./other.ts", "./fluid.ts"];

/** A new plugin host on the same state directory, as after a restart of the node. */
function newIncarnation(stateDirectory = join(folder, "state"), plugins = PLUGINS): PluginHost {
  const created = createPluginHost({
    nodeName: "n1",
    stateDirectory,
    plugins,
    pluginsBase: folder,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: ({ text }) => logged.push(text),
    onEvent: () => undefined,
    onAttribute: () => undefined,
  });
  hosts.push(created);
  return created;
}

let host = newIncarnation();
let nextId = 0;

type Parameters = Readonly<Record<string, string>>;

function call(verb: AgentVerb, id: string, parameters: Parameters, type = "marker"): Promise<AgentOutcome> {
  nextId += 1;
  const resource = { id, class: "ocf", provider: "systole", type };
  return host.call("resource-agent", {
    id: nextId,
    resource,
    verb,
    parameters,
    meta: {},
    timeoutMs: 120_000,
    intervalMs: 0,
  });
}

/** Runs a monitor, and returns "STATE" or "STATE: REASON". */
async function stateOf(id: string, parameters: Parameters, type?: string): Promise<string> {
  const outcome = await call("monitor", id, parameters, type);
  assert.equal(outcome.outcome, "state", JSON.stringify(outcome));
  return "state" in outcome ? [outcome.state, outcome.reason].filter(Boolean).join(": ") : "";
}

const done = { outcome: "done" };

test("a resource whose parameters were changed is stopped with the old ones, and started with the new ones", async () => {
  const [old, fresh] = [{ file: join(folder, "old") }, { file: join(folder, "fresh") }];
  assert.deepEqual(await call("start", "a", old), done);
  assert.equal(
    await stateOf("a", fresh),
    "failed: It runs with its old configuration, and file changed since: it has to be restarted.",
  );
  assert.deepEqual((await call("monitor", "a", fresh)).outdated, { parameters: old, state: "running" });
  assert.equal(await stateOf("a", { file: `${folder}/old`, text: "x" }), "running", "the default, written out");
  assert.deepEqual(await call("stop", "a", fresh), done);
  assert.equal(existsSync(old.file), false);
  assert.equal(await stateOf("a", fresh), "stopped");
  assert.deepEqual(await call("start", "a", fresh), done);
  assert.equal(await stateOf("a", fresh), "running");
});

for (const by of ["start", "found"]) {
  test(`a service restarted by hand with new parameters is stopped with those (first record: ${by})`, async () => {
    const [id, old, fresh] = [`hand-${by}`, { file: join(folder, `${by}-old`) }, { file: join(folder, `${by}-new`) }];
    if (by === "start") await call("start", id, old);
    else writeFileSync(old.file, "x");
    assert.equal(await stateOf(id, old), "running");
    writeFileSync(fresh.file, "x");
    assert.deepEqual((await call("monitor", id, fresh)).outdated?.parameters, old, "the old one still runs");
    rmSync(old.file);
    assert.deepEqual(await call("monitor", id, fresh), { outcome: "state", state: "running" });
    assert.deepEqual(await call("stop", id, fresh), done);
    assert.equal(existsSync(fresh.file), false);
  });
}

test("a running resource gets the present value of a secret, which is no change of its parameters", async () => {
  const secret = join(folder, "rotated-secret");
  const parameters = { file: join(folder, "rotated"), text: `secret:file:${secret}` };
  writeFileSync(secret, "first");
  assert.deepEqual(await call("start", "r", parameters), done);
  writeFileSync(secret, "second");
  assert.equal(await stateOf("r", parameters), "running");
  assert.deepEqual(await call("promote", "r", parameters), done);
  assert.equal(readFileSync(parameters.file, "utf8"), "second");
});

test("an agent that can reload reports it, and then counts as started with the new parameters", async () => {
  const [old, fresh] = ["old", "fresh"].map((text) => ({ file: join(folder, "fluid"), text }));
  assert.ok(old && fresh);
  const reloads = { ...done, notes: { restart: [] } };
  assert.deepEqual(await call("start", "f", old, "fluid"), reloads);
  assert.deepEqual(await call("reload", "f", fresh, "fluid"), reloads);
  assert.equal(readFileSync(fresh.file, "utf8"), "fresh");
  assert.equal(await stateOf("f", fresh, "fluid"), "running");
});

test("a promoted instance that was changed or deleted is demoted, and monitored as such", async () => {
  const parameters = { file: join(folder, "promoted"), text: "old" };
  assert.deepEqual(await call("start", "p", parameters), done);
  for (const configured of [{ ...parameters, text: "new" }, { file: parameters.file }, {}]) {
    assert.deepEqual(await call("promote", "p", parameters), done);
    assert.deepEqual(await call("demote", "p", configured), done);
    assert.equal(await stateOf("p", configured), "running", "the end of the demotion");
  }
  assert.match(await stateOf("p", { ...parameters, text: "new" }), /text changed since/, "a look at the resource");
});

test("a deleted or misconfigured resource is stopped, also by the node's next incarnation", async () => {
  for (const [id, configured] of Object.entries({ deleted: {}, wrong: { file: "relative", fiel: "x" } })) {
    const parameters = { file: join(folder, id) };
    assert.deepEqual(await call("start", id, parameters), done);
    assert.equal(await stateOf(id, parameters), "running");
    host = newIncarnation();
    assert.equal(await stateOf(id, configured), "running");
    host = newIncarnation();
    assert.deepEqual(await call("stop", id, configured), done);
    assert.equal(existsSync(parameters.file), false);
    assert.equal(await stateOf(id, configured), "stopped");
  }
});

test("a resource whose agent changed is stopped by the old agent, and its state is not passed on", async () => {
  const parameters = { file: join(folder, "changed") };
  assert.deepEqual(await call("start", "c", parameters), done);
  assert.equal(await stateOf("c", parameters), "running");
  assert.equal(logged.at(-1), "state of marker");
  assert.match(await stateOf("c", parameters, "other"), /its agent is no longer marker/);
  assert.equal((await call("stop", "c", parameters, "other")).servedBy?.type, "marker");
  assert.equal(await stateOf("c", parameters, "other"), "stopped", "the one that stopped it reads it back");
  assert.equal(await stateOf("c", parameters, "other"), "stopped");
  assert.equal(logged.at(-1), "state of undefined");
  assert.deepEqual(await call("start", "c", parameters, "other"), done);
  assert.deepEqual(await call("stop", "c", parameters, "other"), done);
  assert.equal(await stateOf("c", parameters, "other"), "stopped");
  assert.equal(logged.at(-1), "state of other");
  assert.equal(await stateOf("c", parameters), "stopped", "and as the former agent");
  assert.equal(logged.at(-1), "state of undefined");
});

test("a refused probe means not running, and a fully denied start leaves nothing to stop", async () => {
  const denied = { file: join(folder, "denied"), does: 'ctx.run("ip")' };
  const probe = await call("monitor", "d", denied);
  assert.ok(probe.outcome === "error" && probe.code === "arguments", "not running, and not allowed here");
  const wrong = await call("monitor", "d", {});
  assert.ok(wrong.outcome === "error" && wrong.code === "arguments", JSON.stringify(wrong));
  const start = await call("start", "d", denied);
  assert.ok(start.outcome === "error" && start.code === "privileges");
  const stop = await call("stop", "d", denied);
  assert.ok(stop.outcome === "state" && stop.state === "stopped", JSON.stringify(stop));
});

test("a start refused for a parameter leaves nothing to stop, however the agent handles the missing value", async () => {
  const wrong = { file: "relative" };
  assert.equal((await call("start", "w", wrong)).outcome, "error");
  const stop = await call("stop", "w", wrong);
  assert.ok(stop.outcome === "state" && stop.state === "stopped", JSON.stringify(stop));
});

test("an undeclared capability is denied with the missing manifest line", async () => {
  for (const [does, line] of Object.entries(UNDECLARED_CALLS)) {
    const outcome = await call("monitor", "u", { file: join(folder, "u"), does });
    assert.ok(
      "reason" in outcome && outcome.reason?.includes(`permissions: { ${line} }`),
      `${does}: ${JSON.stringify(outcome)}`,
    );
  }
});

test("a full state directory does not fail a stop", async () => {
  const stateDirectory = join(folder, "full");
  host = newIncarnation(stateDirectory);
  const parameters = { file: join(folder, "f") };
  assert.deepEqual(await call("start", "f", parameters), done);
  // The file can no longer be replaced.
  mkdirSync(join(stateDirectory, "plugins/state/f.json.new"));
  assert.deepEqual(await call("stop", "f", parameters), done);
  assert.equal(await stateOf("f", parameters), "stopped");
});

test("a running resource whose code is gone does not count as stopped until the machine has rebooted", async () => {
  const directory = join(folder, "left-running");
  const parameters = { file: join(folder, "left") };
  const stateFile = join(directory, "plugins/state/left.json");
  const codeAfterRestart = async (id: string, verb: AgentVerb = "monitor") => {
    host = newIncarnation(directory, []);
    const outcome = await call(verb, id, parameters);
    return "code" in outcome ? outcome.code : outcome.outcome;
  };
  const setBoot = (boot?: string) =>
    writeFileSync(
      stateFile,
      JSON.stringify({ ...JSON.parse(readFileSync(stateFile, "utf8")), "host:started-boot": boot }),
    );
  host = newIncarnation(directory);
  assert.deepEqual(await call("start", "left", parameters), done);
  assert.equal(await stateOf("left", parameters), "running");
  rmSync(join(directory, "plugins/agreed"), { recursive: true });

  // The OCF code 190 is "degraded", which counts as running.
  assert.equal(await codeAfterRestart("left"), 190);
  assert.equal(await codeAfterRestart("left", "stop"), "generic");
  assert.equal(await codeAfterRestart("never-started"), "not-installed");
  setBoot(undefined);
  assert.equal(await codeAfterRestart("left"), 190, "as an earlier release recorded it");
  assert.ok(readFileSync(stateFile, "utf8").includes("host:started-boot"));
  setBoot("an earlier boot");
  assert.equal(await codeAfterRestart("left"), "not-installed");
});

test("a service keeps the defaults of its start until it has stopped, under any version of its agent", async () => {
  const stateDirectory = join(folder, "versions");
  const switchTo = (version: string): string => {
    const file = join(folder, `default-${version}`);
    const source = marker("fluid")
      .replace('pattern: "^/"', `default: ${JSON.stringify(file)}`)
      .replace("promotion: {", `reloadable: ["text"],\n  ${reload}\n  promotion: {`);
    writeFileSync(join(folder, `fluid-${version}.ts`), source);
    host = newIncarnation(stateDirectory, [`./fluid-${version}.ts`]);
    return file;
  };
  const perform = async (verb: AgentVerb, id: string, text: string) =>
    assert.equal((await call(verb, id, { text }, "fluid")).outcome, "done");

  const first = switchTo("1");
  await perform("start", "kept", "a");
  await call("monitor", "kept", { text: "a" }, "fluid");

  const second = switchTo("2");
  assert.equal(await stateOf("kept", { text: "a" }, "fluid"), "running");
  await perform("reload", "kept", "b");
  assert.equal(readFileSync(first, "utf8"), "b");
  await perform("stop", "kept", "b");
  assert.equal(await stateOf("kept", { text: "b" }, "fluid"), "stopped");
  assert.deepEqual([first, second].map(existsSync), [false, false]);

  await perform("start", "kept", "b");
  await call("monitor", "kept", { text: "b" }, "fluid");
  assert.deepEqual([first, second].map(existsSync), [false, true]);

  // The record of an earlier release has no defaults, and gets them from a monitor.
  const stateFile = join(stateDirectory, "plugins/state/kept.json");
  writeFileSync(stateFile, readFileSync(stateFile, "utf8").replace('\\"defaults\\"', '\\"other\\"'));
  switchTo("2");
  assert.equal(await stateOf("kept", { text: "b" }, "fluid"), "running");
  switchTo("1");
  await perform("stop", "kept", "b");
  assert.equal(existsSync(second), false);
});
