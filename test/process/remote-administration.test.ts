// Follows docs/topics/remote-nodes.md on real processes: a machine joins as a remote node, gets a new key, is lost,
// joins again, and is removed.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { listRemoteNodes } from "../../runtime/client/remote/nodes.ts";
import { formatXml } from "../../runtime/formats/xml.ts";
import { hasFields } from "../events.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { Cluster, type ClusterNode, configuration, dummy, PROGRAM } from "../lab/cluster.ts";
import { Machine, POWER_MARKER } from "../lab/machine.ts";
import type { Scope } from "../scope.ts";

const ADDRESS = "127.30.0.21";

/** The machine of r1. Its directory lies beside those of the members, so that their fence device reaches it. */
function remoteMachine(scope: Scope, cluster: Cluster): Machine {
  const directory = join(cluster.directory, "r1");
  mkdirSync(directory, { mode: 0o700 });
  const node: ClusterNode = {
    id: 21,
    name: "r1",
    directory,
    configPath: join(directory, "remote.json"),
    socketPath: join(directory, "control.sock"),
    logPath: join(directory, "remote.log"),
  };
  const machine = new Machine(node, undefined);
  scope.after(() => machine.dispose());
  return machine;
}

async function begin(scope: Scope) {
  const cluster = await Cluster.create(scope, { nodes: 2, config: { quorum: { twoNode: true } } });
  const [one, two] = cluster.nodes;
  assert.ok(one && two);
  const machine = remoteMachine(scope, cluster);
  const { directory, configPath } = machine.node;
  await cluster.startAll();
  await cluster.give(one, configuration(cluster, { resources: dummy("app") }));
  await cluster.runs(one, "app");

  const json = async (on: ClusterNode, command: string) =>
    JSON.parse(await cluster.sh(on, `systole ${command} --json`));
  const joinWith = async (token: string, flags = "") => {
    const command = `${POWER_MARKER}=${directory} systole remote join ${token} --dir ${directory} --json ${flags}`;
    return JSON.parse((await cluster.attempt("client", command)).out);
  };
  const events = (code: string, node = "r1") =>
    cluster.watch.events.filter((event) => hasFields(event, { code, node }));
  const startDaemon = () => machine.start([process.execPath, PROGRAM, "remote", "run", configPath]);
  const key = () => readFileSync(join(directory, "remote.key"), "utf8");
  return { cluster, one, two, machine, json, joinWith, events, startDaemon, key };
}

test("a remote node is added, gets a new key, is fenced, and is removed", async (t) => {
  const { cluster, one, two, machine, json, joinWith, events, startDaemon, key } = await begin(t);
  const fences = () => cluster.watch.events.filter(({ kind }) => kind === "fence");
  const listed = async () => (await listRemoteNodes(cluster.client(one)))[0] ?? assert.fail("r1 is not listed");
  const cibText = async () => formatXml((await cluster.client(one).call("cib-query", {})).element);
  const port = await freePort();
  const { token } = await json(one, `remote add r1 --address ${ADDRESS}:${port}`);
  await cluster.sh(one, "systole resource update r1 --op monitor interval=10s timeout=10s");

  await t.test("its token admits no member", async () => {
    const directory = join(cluster.directory, "intruder");
    await json(one, "cluster invite");
    const result = await cluster.attempt("client", `systole cluster join ${token} --node n9 --dir ${directory} --json`);
    assert.equal(JSON.parse(result.out).error.code, "no-answer");
    assert.ok(!existsSync(join(directory, "cluster.key")));
  });

  await t.test("the commands for members refuse it, and name those for a remote node", async () => {
    const [backup, restored] = ["backup", "restored.json"].map((name) => join(cluster.directory, name));
    await json(one, `backup ${backup}`);

    for (const [command, advice] of [
      [`member add r1 --address ${ADDRESS} --address 127.31.0.21`, /remote node r1/],
      [`member address r1 ${ADDRESS}`, /systole resource update r1/],
      ["member replace r1", /systole remote invite r1/],
      ["member remove r1", /systole remote remove r1/],
      [`restore ${backup} ${restored} --node r1`, /systole remote invite r1/],
    ] as const)
      assert.match(JSON.parse((await cluster.attempt(one, `systole ${command} --json`)).out).error.message, advice);
  });

  await t.test("the cluster is unchanged until the daemon runs, and then the token is spent", async () => {
    assert.equal((await joinWith(token, `--no-start --set listen.address=${ADDRESS}`)).state, "written");
    assert.equal((await json(two, "remote list")).nodes[0].keyChangedEpochMs, undefined);

    assert.equal((await joinWith(token)).state, "online");
    assert.equal((await joinWith(token)).ok, false);
    assert.equal((await joinWith(token, "--if-missing")).changed, false);
    assert.equal((await joinWith(token, "--if-missing --set listen.port=1")).error.code, "exists");
    const repeated = await json(one, `remote add r1 --address ${ADDRESS}:${port} --if-missing`);
    assert.deepEqual([repeated.changed, repeated.joined], [false, true]);
    assert.notEqual(key(), readFileSync(join(cluster.directory, "cluster.key"), "utf8"));
    await cluster.sh(one, "systole resource move app r1");
    await cluster.runs(one, "app", (on) => on === "r1");
    assert.deepEqual([fences(), cluster.status(one)?.failedOperations], [[], []]);
  });

  await t.test("a new key disturbs nothing, and both members have it", async () => {
    const [before, earlier] = [key(), await json(one, "remote invite r1")];
    const { token } = await json(two, "remote invite r1");
    assert.equal((await joinWith(earlier.token)).error.code, "refused");
    assert.equal(key(), before);

    assert.equal((await joinWith(token)).state, "online");
    assert.notEqual(key(), before);
    await json(one, "key change");
    assert.deepEqual((await cluster.client(one).call("secret-list", {})).secrets, []);
    const backup = JSON.stringify(await cluster.client(one).call("backup", {}));
    assert.ok(!backup.includes(key().trim()));

    for (const { name } of [one, two]) await cluster.sh(one, `systole resource move r1 ${name}`);
    await cluster.runs(one, "r1", (on) => on === two.name);
    assert.equal(await cluster.runs(one, "app"), "r1");
    assert.deepEqual([fences(), events("remote-lost"), cluster.status(one)?.failedOperations], [[], [], []]);
    await assert.rejects(cluster.client(one).call("remote-revoke", { who: "test", node: "r1" }), { code: "needed" });
  });

  await t.test("while it is lost, it cannot be removed; once it is fenced, its key can be revoked", async () => {
    await cluster.sh(one, "systole resource clear app && systole constraint add app prefers r1 100");
    await cluster.sh(one, "systole resource stop power --yes");
    await machine.freeze();
    await eventually(async () => (await listed()).state === "unclean", "r1 is unclean");
    assert.equal(JSON.parse((await cluster.attempt(one, "systole remote remove r1 --json")).out).error.code, "needed");
    assert.notEqual((await listed()).keyChangedEpochMs, undefined);

    await cluster.sh(one, "systole resource start power");
    await cluster.runs(one, "app", (on) => on !== "r1");
    assert.deepEqual(await machine.processes(), []);
    assert.equal((await json(one, "remote revoke r1")).changed, true);
    assert.equal((await listed()).keyChangedEpochMs, undefined);
  });

  await t.test("it joins again, hands its service over when its daemon stops, and returns by itself", async () => {
    const before = fences().length;
    startDaemon();
    await eventually(() => machine.log().includes('"code":"started"'), "the daemon listens");
    assert.equal((await joinWith((await json(one, "remote invite r1")).token)).state, "online");
    await cluster.runs(one, "app", (on) => on === "r1");

    machine.signal("SIGTERM");
    assert.equal(await machine.ended(), 0);
    await cluster.runs(one, "app", (on) => on !== "r1");
    startDaemon();
    await cluster.runs(one, "app", (on) => on === "r1");
    assert.equal(fences().length, before);
  });

  await t.test("in maintenance and disconnected, it keeps its service through a restart of all members", async () => {
    await cluster.sh(one, "systole maintenance on --node r1 && systole resource stop r1 --wait");
    await eventually(async () => (await cibText()).includes("systole-disconnected-r1"), "its stop is recorded");
    await Promise.all(cluster.nodes.map((node) => cluster.powerOff(node)));
    await cluster.startAll();
    await cluster.runs(one, "app", (on) => on === "r1");

    await cluster.sh(one, "systole resource start r1 --wait && systole maintenance off --node r1 --wait");
    assert.equal((await listed()).state, "online");
    assert.deepEqual((await json(one, "status")).fencingHistory, []);
  });

  await t.test("its removal, and that of a node that has never joined, fences nothing and leaves nothing", async () => {
    const before = fences().length;
    await cluster.sh(one, "systole attribute set r1 rack 7");
    await json(two, "remote remove r1");
    await cluster.sh(one, `systole remote add r2 --address ${ADDRESS}:${await freePort()}`);
    await cluster.sh(one, "systole resource update r2 --op start timeout=1s --meta target-role=Started");
    await eventually(async () => (await cibText()).includes('uname="r2"'), "r2 has a state");
    await json(one, "remote remove r2");
    await cluster.runs(one, "app", (on) => on !== "r1");

    assert.deepEqual((await json(one, "remote list")).nodes, []);
    assert.doesNotMatch(await cibText(), /uname="r\d"|remote\.r1|invited-r/);
    assert.equal(fences().length, before);
  });
});
