// Tests the plugin host's contract: exactly one outcome per call, within its deadline, whatever the plugin does.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { linkWait } from "../../../runtime/os/clock.ts";
import { openStateStore } from "../../../runtime/plugin-host/capabilities/state.ts";
import { createPluginHost } from "../../../runtime/plugin-host/host.ts";
import type { PluginEvent, PluginHost, PluginLogLine } from "../../../runtime/plugin-host/types.ts";
import type { AgentOutcome, AgentVerb, DeviceOutcome } from "../../../runtime/services/calls.ts";
import { eventually } from "../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-host-"));
const events: PluginEvent[] = [];
const lines: PluginLogLine[] = [];
const attributes: string[] = [];
let host: PluginHost;
let nextId = 0;

/** An agent that misbehaves on request. */
const MISBEHAVING = `import { AgentError, defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "wicked", summary: "Does as it is told", permissions: { run: ["true"], promotionScore: true },
  parameters: Type.Object({ does: Type.String(), password: Secret("A secret", { default: "hush" }) }),
  async monitor({ log, params, remainingMs, run, state }) {
    if (params.does === "time") return { failed: remainingMs() > 100_000 && remainingMs() <= 120_000 ? "in time" : String(remainingMs()) };
    if (params.does === "wait") { const beforeMs = remainingMs(); await new Promise((r) => setTimeout(r, 50)); await state.get("any"); return remainingMs() > beforeMs ? "running" : "stopped"; }
    if (params.does === "hang") { await new Promise((r) => setTimeout(r, 50)); await new Promise(() => {}); }
    if (params.does === "act late") { await new Promise((r) => setTimeout(r, 120)); await state.set("late", "yes").catch((e) => log.warn("too late: " + e.message)); }
    if (params.does === "log") log.info("the password is " + params.password);
    if (params.does === "throw") throw new Error("cannot log in\\nwith " + params.password);
    if (params.does === "refuse") throw new AgentError("arguments", "no such thing here");
    if (params.does === "deny") await run("false");
    if (params.does === "fail") return { failed: "half of it" };
    return params.does as "running";
  },
  async start({ promotionScore }) { await promotionScore(7); },
  async stop() {},
});`;

before(() => {
  writeFileSync(join(directory, "wicked.ts"), MISBEHAVING);
  host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, "state"),
    plugins: ["./wicked.ts"],
    pluginsBase: directory,
    childEnvironment: { SYSTOLE_POWER_DOMAIN: "test/n1" },
    sandbox: { requireSandbox: true },
    log: (line) => lines.push(line),
    onEvent: (event) => events.push(event),
    onAttribute: (name, value) => attributes.push(`${name}=${value}`),
  });
});
after(async () => {
  await host.close({ stopDaemons: true });
  rmSync(directory, { recursive: true, force: true });
});

function call(
  verb: AgentVerb,
  parameters: Readonly<Record<string, string>>,
  options: { type?: string; id?: string; timeoutMs?: number } = {},
): Promise<AgentOutcome> {
  nextId += 1;
  const { type = "wicked", id = "r", timeoutMs = 120_000 } = options;
  return host.call("resource-agent", {
    id: nextId,
    resource: { id, class: "ocf", provider: "systole", type },
    verb,
    parameters,
    meta: {},
    timeoutMs,
    // A probe would record the parameters, and later calls would get those.
    intervalMs: verb === "monitor" ? 10_000 : 0,
  });
}

function device(verb: "power" | "setPower" | "check", mode: string, timeoutMs = 120_000): Promise<DeviceOutcome> {
  nextId += 1;
  const parameters = { directory, mode };
  return host.call("fence-device", {
    id: nextId,
    device: { id: "f", type: "systole:dummy", parameters },
    verb,
    want: "off",
    target: "victim",
    timeoutMs,
  });
}

test("the wait for a remote node's link postpones the deadline of a call, and the agent knows it", async (context) => {
  // The first two readings of the link's wait time are 0. Each later one adds ten minutes, which postpones the
  // deadline.
  let readings = 0;
  context.mock.getter(linkWait, "totalMs", () => Math.max(0, ++readings - 2) * 600_000);
  assert.deepEqual(await call("monitor", { does: "wait" }, { timeoutMs: 10 }), { outcome: "state", state: "running" });
});

test("valid and invalid monitor results", async () => {
  assert.deepEqual(await call("monitor", { does: "running" }), { outcome: "state", state: "running" });
  assert.deepEqual(await call("monitor", { does: "fail" }), {
    outcome: "state",
    state: "failed",
    reason: "half of it",
  });
  const timed = await call("monitor", { does: "time" });
  assert.equal("reason" in timed && timed.reason, "in time", "it knows how much time it has");
  const nonsense = await call("monitor", { does: "perhaps" });
  assert.equal(nonsense.outcome, "unknown");
  const promoted = await call("monitor", { does: "promoted" });
  assert.equal(promoted.outcome, "unknown", "this agent has no promoted role");
});

test("errors keep their code, lose their line breaks and their secrets", async () => {
  assert.deepEqual(await call("monitor", { does: "refuse" }), {
    outcome: "error",
    code: "arguments",
    reason: "no such thing here",
  });
  assert.deepEqual(await call("monitor", { does: "throw", password: "s3cret" }), {
    outcome: "error",
    code: "generic",
    reason: "cannot log in with ******",
  });
  await call("monitor", { does: "log", password: "s3cret" });
  assert.deepEqual(lines.at(-1), {
    level: "info",
    text: "the password is ******",
    plugin: "agents/wicked",
    resource: "r",
  });
});

test("a call returns at its deadline although the plugin continues, and its later capability calls fail", async () => {
  assert.deepEqual(await call("monitor", { does: "act late" }, { timeoutMs: 20 }), {
    outcome: "timeout",
    reason: "r monitor (ocf:systole:wicked) did not end within 20 ms.",
  });
  // The response did not wait for the plugin.
  const [hung] = host.inFlight();
  assert.equal(hung?.overdue, true);
  await eventually(() => host.inFlight().length === 0, "all calls end");
  assert.equal(
    openStateStore(join(directory, "state/plugins/state")).of("r").get("late"),
    undefined,
    "it was not done",
  );
  assert.match(lines.at(-1)?.text ?? "", /^too late: r monitor .* did not end within 20 ms/);
});

test("an aborted call returns unknown at once; hung calls are named and limited, and the next call waits for a free slot", async () => {
  for (let hung = 0; hung < 8; hung += 1) {
    const outcome = call("monitor", { does: "hang" }, { id: "h" });
    // A call that is aborted before it reaches the plugin never starts. Calls reach the plugin in order.
    const id = nextId;
    await call("monitor", { does: "running" });
    host.abort("resource-agent", id, "it is no longer wanted");
    assert.deepEqual(await outcome, {
      outcome: "unknown",
      reason: "h monitor (ocf:systole:wicked) was aborted: it is no longer wanted.",
    });
  }
  assert.equal(host.inFlight().filter(({ subject, overdue }) => subject === "h" && overdue).length, 8);
  // The hung calls end when their process is terminated, before or after this call's deadline.
  const next = await call("monitor", { does: "running" }, { id: "h", timeoutMs: 20 });
  assert.ok(next.outcome === "timeout" || next.outcome === "state", "it waits, and is not refused");
  assert.equal((await call("monitor", { does: "running" }, { id: "h" })).outcome, "state");
  assert.match(
    events
      .splice(0)
      .map(({ text }) => text)
      .join(),
    /calls that do not return/,
  );
  host.abort("resource-agent", 987_654, "an unknown id is nothing");
});

test("a denial is an error, and an event that names the manifest line", async () => {
  const outcome = await call("monitor", { does: "deny" });
  assert.ok(outcome.outcome === "error" && outcome.code === "privileges");
  assert.match(outcome.reason, /permissions: \{ run: \["false"\] \}/);
  assert.deepEqual(
    events.map(({ kind, code }) => `${kind} ${code}`),
    ["denied permission-denied"],
  );
});

test("invalid parameters are not-configured; a started resource can still be stopped, and any other has nothing to stop", async () => {
  const wrong = await call("start", {}, { id: "w" });
  assert.ok(wrong.outcome === "error" && wrong.code === "not-configured");
  assert.notEqual((await call("stop", {}, { id: "w" })).outcome, "error");
  assert.equal((await call("start", { does: "running" }, { id: "w" })).outcome, "done");
  assert.deepEqual(await call("stop", {}, { id: "w" }), { outcome: "done" });
  // It is monitored with the parameters of its start until a probe has seen it stopped.
  assert.equal((await call("monitor", {}, { id: "w" })).outcome, "state");
  const never = await call("stop", {}, { id: "never", type: "no-such" });
  assert.ok(never.outcome === "state" && never.state === "stopped");
});

test("promotion scores become node attributes, and a stop clears them", async () => {
  attributes.length = 0;
  await call("start", { does: "running" }, { id: "db:3" });
  await call("stop", { does: "running" }, { id: "db:3" });
  assert.deepEqual(attributes, ["master-db=7", "master-db=null"]);
});

test("a missing operation is unimplemented; other classes are not available", async () => {
  for (const verb of ["promote", "demote", "reload", "migrateTo", "migrateFrom"] as const) {
    const outcome = await call(verb, { does: "running" });
    assert.ok(outcome.outcome === "error" && outcome.code === "unimplemented", verb);
  }
  assert.equal((await call("notify", { does: "running" })).outcome, "done");
  const foreign = await host.call("resource-agent", {
    id: 0,
    resource: { id: "x", class: "lsb", type: "cron" },
    verb: "start",
    parameters: {},
    meta: {},
    timeoutMs: 100,
    intervalMs: 0,
  });
  assert.ok(foreign.outcome === "error" && foreign.code === "not-installed");
});

test("fence devices: healthy, refusing, misreporting, unknown, hanging", async () => {
  assert.deepEqual(await device("power", "ok"), { outcome: "power", power: "on" });
  assert.deepEqual(await device("setPower", "lie"), { outcome: "done" });
  assert.deepEqual(await device("power", "lie"), { outcome: "power", power: "on" });
  assert.equal((await device("setPower", "fail")).outcome, "error");
  assert.deepEqual(await device("power", "unknown"), { outcome: "power", power: "unknown" });
  assert.equal((await device("power", "hang", 10)).outcome, "timeout");
  assert.deepEqual(await device("check", "ok"), { outcome: "done" });
  assert.deepEqual(await device("setPower", "ok"), { outcome: "done" });
  assert.deepEqual(await device("power", "ok"), { outcome: "power", power: "off" });
  assert.equal(readFileSync(join(directory, "victim.power"), "utf8"), "off\n");
  const bad = await device("power", "sometimes");
  assert.ok(bad.outcome === "error" && /mode must be one of ok, fail, lie, hang, unknown/.test(bad.reason));
});

test("plugins are described, including invalid ones", async () => {
  const references = (await host.list()).map(({ reference }) => reference);
  for (const expected of ["ocf:systole:process", "ocf:systole:wicked", "stonith:systole:process-power", "udp"])
    assert.ok(references.includes(expected), expected);
  const [agent] = await host.describe("ocf:systole:stateful");
  assert.deepEqual(agent?.verbs, ["monitor", "start", "stop", "preflight", "promote", "demote"]);
  assert.equal(agent.trust, "sandboxed");
  assert.deepEqual(
    (await host.describe("dummy")).map(({ kind }) => kind),
    ["fence-device", "resource-agent"],
  );
  assert.deepEqual(
    (await host.describe("systole:dummy")).map(({ kind }) => kind),
    ["fence-device"],
  );
  assert.deepEqual(await host.describe("nothing"), []);
});

test("describing a plugin or suggesting a name loads no other bundled plugin", async () => {
  const stateDirectory = join(directory, "lazy");
  const ignore = (): void => {};
  const lazy = createPluginHost({
    nodeName: "n1",
    stateDirectory,
    plugins: [],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: ignore,
    onEvent: ignore,
    onAttribute: ignore,
  });
  try {
    assert.equal(await lazy.hintFor("ocf:systole:ngnix"), ' Did you mean "nginx"?');
    assert.equal(await lazy.hintFor("stonith:systole:ngnix"), "");
    assert.equal((await lazy.describe("ocf:systole:dummy")).length, 1);
    // Run from the sources, each plugin is bundled when it is loaded.
    assert.equal(readdirSync(join(stateDirectory, "plugins", "bundles")).length, 1);
  } finally {
    await lazy.close();
  }
});
