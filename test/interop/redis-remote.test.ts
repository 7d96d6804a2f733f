// A real Redis that is replicated between a member and a remote node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { type ClusterNode, configuration } from "../lab/cluster.ts";
import { attempt, outputOf } from "../lab/command.ts";
import { overlayMachines } from "../lab/machines/overlay.ts";
import { recipeMachines } from "../lab/recipes.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { requires } from "../lab/requires.ts";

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
