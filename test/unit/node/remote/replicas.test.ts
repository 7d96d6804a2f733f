// Tests what the container of a bundle's replica is given, and when its key is created and revoked.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { QuorumState } from "../../../../runtime/kernel/messages.ts";
import { remoteKeyName, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { loadRemoteConfig } from "../../../../runtime/node/config/remote-config.ts";
import { readRemoteKey } from "../../../../runtime/node/remote/key-file.ts";
import { containerParameters } from "../../../../runtime/node/remote/replica-containers.ts";
import { ReplicaKeys } from "../../../../runtime/node/remote/replica-keys.ts";
import { SystoleError } from "../../../../runtime/os/errors.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import type { OcfContext } from "../../../../runtime/plugin-host/contracts.ts";
import type { AgentVerb } from "../../../../runtime/services/calls.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { BUNDLE, member, type Parts, power, remote, remoteCib } from "../../model/status/remote-cibs.ts";

const KEY = "ab".repeat(32);

/** Calls the container of this bundle with the parameters that the scheduler gives it. */
function openContainer(t: TestContext, bundle: string, prefix = "replicas-") {
  const stateDirectory = mkdtempSync(join(tmpdir(), prefix));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const cib = remoteCib({
    resources: [power("n1"), bundle],
    constraints: "",
    states: [1, 2, 3].map((id) => member(id)),
  });
  const actions = schedule(cib, { nowEpochSeconds: 1, md5Hex }).graph.synapses.map(({ action }) => action);
  const parameters = actions.find(({ primitive }) => primitive?.type === "podman")?.attributes ?? assert.fail();

  const strictness = { sandbox: { requireSandbox: true }, pluginSignatures: { policy: "warn", keys: [] } } as const;
  const config = { cluster: "lab", stateDirectory, ...strictness };
  const accessOf = async () => ({ node: "box-0", port: 3200, key: KEY });
  const resource = { id: "box-podman-0", class: "ocf", provider: "heartbeat", type: "podman" };
  const call = (verb: AgentVerb, context: Partial<OcfContext> = {}) =>
    containerParameters(
      { id: 1, resource, verb, parameters, meta: {}, timeoutMs: 1, intervalMs: 0 },
      { configured: undefined, run: () => assert.fail(), warn: assert.fail, ...context },
      { config, accessOf },
    );
  return { call, parameters, stateDirectory, directory: join(stateDirectory, "replicas", resource.id) };
}

test("a container gets the daemon and its own key in place of Pacemaker's, until it stops", async (t) => {
  const { call, directory } = openContainer(t, BUNDLE.replace("<podman ", '<podman options="--user=7" '));
  const { run_opts: options = "", run_cmd: command } = await call("start");
  assert.equal(command, "/.systole/replica/run");
  assert.doesNotMatch(options, /authkey/);
  assert.match(options, /--user=0 .*--user=7/, "the user's options take precedence");
  for (const [mount] of options.matchAll(/-v \S+:\/\.systole\S+/g)) assert.match(mount, /:ro$/);

  const config = loadRemoteConfig(join(directory, "remote.json"));
  assert.deepEqual([config.node, config.listen.port], ["box-0", 3200]);
  assert.deepEqual([config.sandbox.requireSandbox, config.pluginSignatures.policy], [true, "warn"]);
  assert.equal(Buffer.from(readRemoteKey(config.keyFile)).toString("hex"), KEY);

  await call("monitor");
  assert.ok(existsSync(directory));
  await call("stop");
  assert.ok(!existsSync(directory));
});

test("a command of the user stays, and can run the daemon", async (t) => {
  const { call } = openContainer(t, BUNDLE.replace("<podman ", '<podman run-command="/init" '));
  const { run_opts: options = "", run_cmd: command } = await call("start");
  assert.equal(command, "/init");
  assert.match(options, /:\/\.systole\/replica:ro/);
  assert.doesNotMatch(options, /--entrypoint|--user|--stop-signal/);
});

test("a container without a resource gets nothing", async (t) => {
  const { call, parameters, stateDirectory } = openContainer(t, BUNDLE.replace(/<primitive.*<\/primitive>/, ""));
  assert.deepEqual(await call("start"), parameters);
  assert.deepEqual(readdirSync(stateDirectory), []);
});

test("add-host=false yields no option that Podman lacks", async (t) => {
  const { call, parameters } = openContainer(t, BUNDLE.replace("<network ", '<network add-host="false" '));
  assert.match(parameters["run_opts"] ?? "", /--hosts-entry/);
  assert.doesNotMatch((await call("start"))["run_opts"] ?? "", /--hosts-entry|--add-host/);
});

test("a monitor adds the names of new replicas once, and only warns if it cannot", async (t) => {
  const { call, stateDirectory } = openContainer(t, BUNDLE);
  const configured = openContainer(t, BUNDLE.replace('replicas="1"', 'replicas="2"')).parameters;
  const file = join(stateDirectory, "hosts");
  const run = async () => ({ code: 0, stdout: `${file}\n`, stderr: "" });

  const warn = t.mock.fn();
  await call("monitor", { configured, run, warn });
  assert.equal(warn.mock.callCount(), 1);

  writeFileSync(file, "192.0.2.20 box-0");
  await call("monitor", { configured, run });
  await call("monitor", { configured, run });
  assert.equal(readFileSync(file, "utf8"), "192.0.2.20 box-0\n192.0.2.21\tbox-1\n");
});

test("a path that a shell would split fails the start", async (t) => {
  const { call, directory } = openContainer(t, BUNDLE, "two words-");
  await assert.rejects(call("start"), /cannot be mounted/);
  assert.ok(!existsSync(directory));
});

function keyedCib(parts: Parts) {
  const cib = remoteCib(parts);
  const record = { revision: "0".repeat(32), changedEpochMs: 0 };
  const keyed = applyEdits(
    cib,
    ["box-0", "r1"].map((node) => secretRecordEdit(cib, remoteKeyName(node), record)),
  );
  return keyed.ok ? keyed.cib : assert.fail();
}

function openKeys() {
  const standing = { primary: true, coordinator: 1 } as QuorumState;
  const host = { cib: keyedCib({ resources: [BUNDLE] }), standing, bug: assert.ifError };
  const [refusals, revoked] = [[new SystoleError("no-quorum", "A view is forming.")], [] as string[]];
  const ensure = async () => (refusals.length > 0 ? Promise.reject(refusals.pop()) : Buffer.from(KEY, "hex"));
  const keys = new ReplicaKeys({ self: 1, host, keys: { ensure, revoke: async (node) => void revoked.push(node) } });
  return { host, keys, revoked };
}

test("only the container of a replica gets a key, also during a view change", async () => {
  const { keys } = openKeys();
  assert.deepEqual(await keys.accessOf("box-podman-0"), { node: "box-0", port: 3121, key: KEY });
  assert.equal(await keys.accessOf("inner"), undefined);
});

test("the key of a deleted replica is revoked once nothing runs there", async () => {
  const { host, keys, revoked } = openKeys();
  const change = (state: string) => {
    host.cib = keyedCib({ resources: [], states: [state] });
    keys.changed();
    return setImmediate();
  };

  await change(remote("box-0"));
  await change(remote("box-0", ["inner"], 'in_ccm="false"'));
  assert.deepEqual(revoked, []);
  await change(remote("box-0", [], 'in_ccm="false"'));
  assert.deepEqual(revoked, ["box-0"]);
});
