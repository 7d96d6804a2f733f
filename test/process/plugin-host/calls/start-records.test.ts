// Tests start records on the real plugin host. A start record says with which agent and parameters a resource was
// started, and pins that code and those secrets. Also tests what happens when an agent cannot be called.
//
// Results are OCF exit codes: 0 success, 5 not installed, 7 not running.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { OCF } from "../../../../runtime/model/cib/ocf-codes.ts";
import { lockProperty, lockValue } from "../../../../runtime/model/records/plugin-lock.ts";
import { BootMemory } from "../../../../runtime/plugin-host/calls/boot-memory.ts";
import { Watches } from "../../../../runtime/plugin-host/calls/watches.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { bundlePackage } from "../../../../runtime/plugin-host/package/bundler.ts";
import { openPackage } from "../../../../runtime/plugin-host/package/source.ts";
import { bundleDirectory, openBundleStore } from "../../../../runtime/plugin-host/trust/store.ts";
import type { PluginHost, PluginHostOptions } from "../../../../runtime/plugin-host/types.ts";
import { lockCib } from "../../../../runtime/remote/cluster.ts";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import { exitStatusOf } from "../../../../runtime/services/executor/ocf.ts";
import { eventually } from "../../../eventually.ts";

/**
 * A plugin that runs `sleep`. Its start writes the pid to `file`, and its stop writes the plugin's version and whether
 * it may run a program.
 */
const plugin = (version: string) => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "app", summary: "Sleeps", parameters: Type.Object({ file: Type.String() }),
  permissions: { daemon: ["sleep"], write: ["{file}"], run: ["true"] },
  async monitor({ daemon }) { return (await daemon.adopt()).identity ? "running" : "stopped"; },
  async start({ daemon, fs, params }) { await fs.writeText(params.file, String((await daemon.start("sleep", ["600"])).pid)); },
  async stop(ctx) {
    await ctx.daemon.stop();
    let use = "granted";
    try { await ctx.run("true", []); } catch { use = "withheld"; }
    await ctx.fs.writeText(ctx.params.file, "${version} " + use);
  },
});`;

/** An OCF script whose service is a file. With a password other than "kiwi", it first runs the parameter `refusal`. */
const SCRIPT = `#!/bin/sh
[ "\${OCF_RESKEY_password-kiwi}" = kiwi ] || eval "$OCF_RESKEY_refusal"
case $1 in start) : >$OCF_RESKEY_file ;; stop) rm -f $OCF_RESKEY_file ;; monitor) [ -e $OCF_RESKEY_file ] || exit 7 ;; esac
`;

/**
 * One node with the resource `app`. Its agent is SCRIPT for the provider "lab", and the plugin for "systole". `restart`
 * starts the plugin host, or restarts it.
 */
function openSite(t: TestContext, provider: "systole" | "lab") {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "systole-records-")));
  const at = (path: string) => join(directory, path);
  const script = at("agents/lab/app");
  mkdirSync(at("agents/lab"), { recursive: true });
  writeFileSync(script, SCRIPT, { mode: 0o755 });
  writeFileSync(at("app.ts"), plugin("first"));

  let host: PluginHost | undefined;
  t.after(async () => {
    await host?.close({ stopDaemons: true });
    rmSync(directory, { recursive: true });
  });

  const restart = async (options: Partial<PluginHostOptions> = {}) => {
    await host?.close();
    const bootMemory = new BootMemory(at("run"));
    bootMemory.restore(at("state"));
    host = createPluginHost({
      nodeName: "n1",
      stateDirectory: at("state"),
      plugins: [],
      pluginsBase: directory,
      agentFolders: [at("agents")],
      childEnvironment: {},
      sandbox: { requireSandbox: true },
      bootMemory,
      log: () => undefined,
      onEvent: () => undefined,
      onAttribute: () => undefined,
      ...options,
    });
    return host;
  };

  const parameters: Record<string, string> = { file: at("file") };
  const resource = { id: "app", class: "ocf", provider, type: "app" };
  /** The exit code, or "retried" if the agent could not be called. */
  const call = async (verb: AgentCall["verb"], timeoutMs = 120_000) => {
    assert.ok(host);
    const outcome = await host.call("resource-agent", {
      id: 1,
      resource,
      verb,
      parameters,
      meta: {},
      timeoutMs,
      intervalMs: 0,
    });
    return outcome.outcome === "error" && outcome.doubt === "uncallable" ? "retried" : exitStatusOf(outcome, false).rc;
  };
  const calls = async (...verbs: AgentCall["verb"][]) => {
    const results = [];
    for (const verb of verbs) results.push(await call(verb));
    return results;
  };
  return { at, script, parameters, restart, call, calls };
}

for (const [name, damage] of Object.entries({
  "is writable for all": (script: string) => chmodSync(script, 0o777),
  "is not executable": (script: string) => chmodSync(script, 0o644),
  "is missing": (script: string) => rmSync(script),
  "lacks its interpreter": (script: string) => writeFileSync(script, "#!/no/such/shell\n"),
  "lacks the interpreter that env looks for": (script: string) => writeFileSync(script, "#!/usr/bin/env no-shell\n"),
})) {
  test(`a script that ${name} leaves its service alone, and starts none`, async (t) => {
    const { script, restart, call, calls } = openSite(t, "lab");
    const host = await restart();
    await call("start");
    damage(script);
    assert.deepEqual(await calls("monitor", "stop", "monitor"), [OCF.degraded, "retried", OCF.degraded]);

    writeFileSync(script, SCRIPT);
    chmodSync(script, 0o755);
    assert.deepEqual(await calls("monitor", "stop"), [0, 0]);

    damage(script);
    assert.notEqual(await call("start"), 0);
    assert.deepEqual([host.startedResources(), await call("stop")], [[], OCF.notRunning]);
  });
}

test("on a node with disk errors, the monitor is retried instead of passing", async (t) => {
  const { restart, call } = openSite(t, "lab");
  await restart();
  await call("start");
  await restart({ ocfParameters: () => Promise.reject(new Error("EIO: i/o error, read")) });
  assert.equal(await call("monitor"), "retried");
});

test("a watched process counts as lost, until the agent calls the service running without it", async (t) => {
  const child = spawn("sleep", ["600"]);
  const watches = new Watches(() => undefined);
  t.after(() => watches.close());
  const watched = { watches: [{ process: child.pid ?? 0 }] };
  watches.follow("app", watched);
  const wasLost = watches.hasLost("app");

  child.kill();
  await eventually(() => watches.hasLost("app"), "the exit is noticed");
  watches.follow("app", watched);
  assert.deepEqual([wasLost, watches.hasLost("app")], [false, false]);
});

test("damaged pinned code does not run, and the death of its daemon is still noticed", async (t) => {
  const { at, restart, call } = openSite(t, "systole");
  await restart({ plugins: ["./app.ts"] });
  await call("start");
  await call("monitor");
  const bundles = bundleDirectory(at("state"));
  for (const file of readdirSync(bundles)) writeFileSync(join(bundles, file), "\n", { flag: "a" });
  await restart();
  assert.equal(await call("monitor"), OCF.degraded);

  process.kill(Number(readFileSync(at("file"), "utf8")), "SIGKILL");
  await eventually(async () => (await call("monitor")) === OCF.genericError, "the service has failed");
});

for (const key of ["plugins", "trustedPlugins"]) {
  test(`a plugin that was dropped from ${key} stops its service, and starts none`, async (t) => {
    const { at, restart, calls } = openSite(t, "systole");
    const trust = key === "trustedPlugins" ? { systole: { fullTrust: true } } : {};
    mkdirSync(at("app"));
    writeFileSync(at("app/mod.ts"), plugin("first"));
    writeFileSync(
      at("app/package.json"),
      JSON.stringify({ name: "app", type: "module", exports: "./mod.ts", ...trust }),
    );
    await restart({ [key]: ["./app"] });
    assert.deepEqual(await calls("start", "monitor"), [0, 0]);

    rmSync(at("app"), { recursive: true });
    const host = await restart();
    assert.deepEqual(await calls("monitor", "start", "promote", "stop", "monitor", "start"), [0, 5, 5, 0, 7, 5]);
    assert.equal(host.status().fullTrust !== undefined, key === "trustedPlugins");
  });
}

test("a removed plugin stops its service with its last version and grants, after garbage collection", async (t) => {
  const { at, restart, call, calls } = openSite(t, "systole");
  const { trust } = await restart();
  for (const source of ["first", "second"]) {
    writeFileSync(at("app.ts"), plugin(source));
    const offer = await trust.offer((await bundlePackage(await openPackage(at("app.ts"), at("")))).bytes, []);
    const { permissions, api = 0 } = offer.plugin;
    const { run: _, ...grants } = permissions;
    const locked = {
      kind: "resource-agent",
      name: "app",
      current: { sha512: offer.sha512, api, source, permissions, grants },
    };
    trust.lockChanged(lockCib([{ name: lockProperty(locked.kind, locked.name), value: lockValue(locked) }]));
    await trust.prove({ ...locked, sha512: offer.sha512, signatures: [], shadowMs: 0, purpose: "active" });
    assert.equal(await call(source === "first" ? "start" : "monitor"), 0);
  }

  const store = openBundleStore(bundleDirectory(at("state")));
  for (let index = 0; index < 10; index += 1) store.write(Uint8Array.of(index));
  trust.lockChanged(lockCib([]));
  assert.equal(await call("monitor"), 0);

  (await restart()).trust.lockChanged(lockCib([]));
  assert.deepEqual(await calls("stop", "monitor"), [0, 7]);
  assert.equal(readFileSync(at("file"), "utf8"), "second withheld");
});

test("a daemon is found after the loss of the state directory, and a stopped one is not restored", async (t) => {
  const { at, restart, calls } = openSite(t, "systole");
  await restart({ plugins: ["./app.ts"] });
  await calls("start", "monitor");
  rmSync(at("state"), { recursive: true });
  await restart({ plugins: ["./app.ts"] });
  assert.deepEqual(await calls("monitor", "stop", "monitor"), [0, 0, 7]);

  rmSync(at("state"), { recursive: true });
  assert.deepEqual((await restart()).startedResources(), []);
});

test("an agent that hangs with a mistyped secret is monitored and stopped with the pinned one", async (t) => {
  const { at, parameters, restart, call } = openSite(t, "lab");
  Object.assign(parameters, { password: `secret:file:${at("secret")}`, refusal: "sleep 600" });
  writeFileSync(at("secret"), "kiwi");
  await restart();
  await call("start");

  writeFileSync(at("secret"), "kiwo");
  assert.deepEqual([await call("monitor", 8_000), await call("stop", 8_000), existsSync(at("file"))], [0, 0, false]);
});

test("a restarted remote node knows that a secret has changed, although it has stored no value", async (t) => {
  const { at, parameters, restart, call, calls } = openSite(t, "lab");
  Object.assign(parameters, { password: "secret:cluster:word", refusal: "[ $1 = stop ] && exit 0; exit 7" });
  let secret = "kiwi";
  const readSecret = async () => ({ secret });
  await restart({ readSecret });
  await call("start");
  for (const file of ["state/plugins/state/app.json", "run/app.json"])
    assert.doesNotMatch(readFileSync(at(file), "utf8"), /kiwi/);

  secret = "kiwo";
  await restart({ readSecret });
  assert.deepEqual(await calls("monitor", "stop"), [OCF.degraded, "retried"]);

  secret = "kiwi";
  rmSync(at("file"));
  assert.equal(await call("monitor"), OCF.notRunning);
});
