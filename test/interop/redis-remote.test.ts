// Tests a real Redis that is replicated on remote nodes, by the bundled agent and by Debian's. Debian's agent writes a
// cluster property, for which it needs a grant there (docs/topics/remote-grants.md).

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { type ClusterNode, configuration } from "../lab/cluster.ts";
import { attempt, outputOf } from "../lab/command.ts";
import { overlayMachines } from "../lab/machines/overlay.ts";
import { recipeMachines } from "../lab/recipes.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { requires } from "../lab/requires.ts";
import { agentsMissing, promotable, promoted } from "./ocf-cluster.ts";

const skip = requires("namespaces", "overlays", { "redis-server": "redis-server", "redis-cli": "redis-tools" });

const SET_UP = `printf 'bind *\\nrequirepass my-password\\nmasterauth my-password\\nappendonly yes\\n' >> /etc/redis/redis.conf`;
const addressOf = ({ id }: ClusterNode): string => `192.0.2.${id}`;

test("redis ignores an offline node that cannot run it, switches over to a remote node, and survives its loss", {
  skip,
}, async (t) => {
  const cluster = await recipeMachines(t, 1);
  const remotes = await RemoteNodes.create(cluster, { count: 2, machines: overlayMachines });
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  const cli = (node: ClusterNode, command: string) =>
    cluster.attempt("client", `timeout 20 redis-cli --no-auth-warning -a my-password -h ${addressOf(node)} ${command}`);
  const answers = (node: ClusterNode, command: string, wanted: RegExp) =>
    eventually(async () => wanted.test((await cli(node, command)).out), `${command} on ${node.name}`, {
      state: () => cluster.sh(n1, "systole status || true"),
    });
  const isInSync = (node: ClusterNode) =>
    cluster.until(`${node.name} could take over`, () => {
      const score = cluster.status(n1)?.nodes.find(({ name }) => name === node.name)?.attributes["master-kv"];
      return Number(score) >= 100 || undefined;
    });

  await cluster.sh(n1, SET_UP);
  outputOf(await attempt([...remotes.machine(r1).enter(), "sh", "-c", SET_UP]), SET_UP);
  await cluster.startAll();
  const options = { "stonith-action": "off" };
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections({ timeout: "10s" }), options }));
  await remotes.start(r1);
  await remotes.join(r1, n1);

  const addresses = `addresses=n1=${addressOf(n1)} r1=${addressOf(r1)}`;
  await cluster.sh(
    n1,
    `systole resource create kv redis --promotable --disabled --param password=my-password --param "${addresses}"
    systole constraint add kv-clone never-on r2
    systole resource start kv --wait
    systole resource move kv-clone n1 --promoted --yes --wait; systole resource clear kv-clone --yes`,
  );
  await answers(n1, "SET first kept", /OK/);
  await isInSync(r1);

  await cluster.sh(
    n1,
    "systole resource move kv-clone r1 --promoted --yes --wait; systole resource clear kv-clone --yes",
  );
  await answers(r1, "SET second kept", /OK/);
  await answers(n1, "GET second", /kept/);
  await isInSync(n1);

  await remotes.machine(r1).freeze();
  await answers(n1, "SET third kept", /OK/);
  assert.deepEqual(await remotes.machine(r1).processes(), []);
  assert.equal((await cli(n1, "MGET first second")).out, "kept\nkept\n");
});

test("Debian's agent is not promoted without its grant, and with it keeps the data in a switchover and a failover", {
  skip: skip || agentsMissing("heartbeat/redis"),
}, async (t) => {
  const cluster = await recipeMachines(t, 1);
  const remotes = await RemoteNodes.create(cluster, { count: 2, machines: overlayMachines });
  const n1 = cluster.node("n1");
  const state = () => cluster.sh(n1, "systole status || true");
  const cli = async (node: ClusterNode, command: string) =>
    (await cluster.attempt("client", `timeout 20 redis-cli -h ${addressOf(node)} ${command}`)).out;
  const replicate = async (key: string, from: ClusterNode, to: ClusterNode) => {
    assert.equal(await cli(from, `SET ${key} kept`), "OK\n");
    await eventually(async () => (await cli(to, `GET ${key}`)) === "kept\n", `${to.name} has ${key}`, { state });
  };

  const hosts = remotes.nodes.map((node) => `${addressOf(node)} ${node.name}\n`).join("");
  const setUp = `printf 'bind *\nprotected-mode no\nrepl-diskless-sync-delay 0\n' >> /etc/redis/redis.conf; printf '${hosts}' >> /etc/hosts`;
  for (const machine of remotes.machines) outputOf(await attempt([...machine.enter(), "sh", "-c", setUp]), setUp);
  await cluster.startAll();
  const resources =
    remotes.connections({ timeout: "10s" }) + promotable("keys", "heartbeat:redis", {}, { notify: "true" });
  const constraints = '<rsc_location id="off-n1" rsc="keys-clone" node="n1" score="-INFINITY"/>';
  await cluster.give(n1, configuration(cluster, { resources, constraints, options: { "stonith-action": "off" } }));
  await remotes.joinAll(n1);

  const failures = await cluster.until("both promotions have failed", () => {
    const failed = cluster.status(n1)?.failedOperations.filter(({ operation }) => operation === "promote");
    return failed?.length === 2 && cluster.status(n1)?.transition === undefined ? failed : undefined;
  });
  const [grant] = /systole resource update [^"]+/.exec(JSON.stringify(failures)) ?? assert.fail(await state());
  await cluster.sh(n1, `${grant}; systole resource cleanup keys`);

  const first = remotes.machine({ name: await promoted(cluster, n1, "keys") }).node;
  const second = remotes.nodes.find((node) => node !== first) ?? assert.fail();
  await replicate("first", first, second);

  await cluster.sh(n1, `systole standby ${first.name} --yes --wait`);
  await promoted(cluster, n1, "keys", (on) => on === second.name);
  await cluster.sh(n1, `systole online ${first.name} --wait`);
  await replicate("second", second, first);

  await remotes.machine(second).freeze();
  await promoted(cluster, n1, "keys", (on) => on === first.name);
  assert.equal(await cli(first, "MGET first second"), "kept\nkept\n");
});
