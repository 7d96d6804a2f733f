// Tests two nodes with an arbiter at a third site. In a partition, one node continues and the other waits. If the
// active node then dies, the other keeps waiting, because it lacks the latest changes, and reports why.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { arbiterCertificate } from "../lab/arbiter-certificate.ts";
import { Cluster, type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";

/** The link on which the nodes communicate. They reach the arbiter on the other link. */
const NODES_LINK = 0;
/** The id of the machine that runs the arbiter instead of a node. */
const THIRD_PLACE = 3;
const ARBITER_PORT = 7800;

/** Runs `systole arbiter` in the third site's namespace until the test ends. Returns its certificate's fingerprint. */
async function startArbiter(
  t: Parameters<typeof Cluster.create>[0],
  cluster: Cluster,
  directory: string,
): Promise<string> {
  const { flags, fingerprint } = arbiterCertificate(cluster.directory);

  const [program = "", ...words] = [...(cluster.networks?.enter(THIRD_PLACE) ?? []), process.execPath, PROGRAM];
  const listen = `${LINKS[1]}${THIRD_PLACE}:${ARBITER_PORT}`;
  const child: ChildProcess = spawn(program, [...words, "arbiter", "--listen", listen, "--dir", directory, ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => child.kill("SIGKILL"));
  assert.ok(child.stdout);
  await once(child.stdout, "data");
  return fingerprint;
}

/** Starts two nodes that use the arbiter. */
async function begin(t: Parameters<typeof Cluster.create>[0]) {
  const cluster = await Cluster.create(t, { nodes: 3, networks: true, losesNodes: true });
  const directory = join(cluster.directory, "arbiter");
  const pinSha256 = await startArbiter(t, cluster, directory);
  const token = readFileSync(join(directory, "token"), "utf8").trim();
  const url = `https://${LINKS[1]}${THIRD_PLACE}:${ARBITER_PORT}/registers/lab`;
  const pair = cluster.nodes.slice(0, 2);
  const nodes = pair.map(({ id, name }) => {
    return { id, name, links: [{ address: `${LINKS[NODES_LINK]}${id}`, port: cluster.port }] };
  });
  for (const node of pair) {
    cluster.configure(node, {
      nodes,
      quorum: { arbiter: { plugin: "http-register", parameters: { url, token, pinSha256 } } },
    });
    cluster.start(node);
  }
  const [one, two] = pair;
  assert.ok(one && two);
  await cluster.together(one, two);
  return { cluster, one, two, directory };
}

const quorumOf = (cluster: Cluster, node: ClusterNode) => cluster.status(node)?.quorum;

test("one partition continues with the arbiter's vote, and the other never does without its changes", {
  skip: requires("namespaces", { openssl: "openssl" }),
}, async (t) => {
  const { cluster, one, two, directory } = await begin(t);
  const { networks } = cluster;
  assert.ok(networks);
  await cluster.until("the arbiter has a vote", () => {
    const states = [quorumOf(cluster, one), quorumOf(cluster, two)];
    return states.every((quorum) => quorum?.arbiter?.votes === true && quorum.arbiter.reachable === true) || undefined;
  });

  // Unplug the link between the nodes.
  networks.cable(one.id, NODES_LINK, false);
  const [winner, loser] = await cluster.until("one half has quorum, and the other knows that it has none", () => {
    const halves = [
      [one, two],
      [two, one],
    ] as const;
    return halves.find(
      ([with_, without]) =>
        quorumOf(cluster, with_)?.primary === true &&
        quorumOf(cluster, without)?.established === true &&
        quorumOf(cluster, without)?.quorate === false,
    );
  });
  const changed = await cluster.systole(winner, "property", "set", "batch-limit", "7");
  assert.equal(changed.code, 0, changed.err);
  assert.match((await cluster.systole(winner, "status")).out, /The arbiter has a vote/);
  const refused = await cluster.systole(loser, "property", "set", "batch-limit", "8");
  assert.equal(refused.code, 1);
  const cause = new RegExp(`given its vote to another partition since: ${winner.name} continued in primary view \\d+`);
  assert.match(refused.err, cause);

  await cluster.powerOff(winner);
  networks.cable(one.id, NODES_LINK, true);
  // Longer than the backoff after a refusal by the arbiter.
  await new Promise((resolve) => setTimeout(resolve, 7_000));
  const alone = await cluster.systole(loser, "status");
  assert.match(alone.out, cause);
  assert.match(alone.out, /Bring one of these nodes back/);
  assert.equal(quorumOf(cluster, loser)?.quorate, false);
  const register = JSON.parse(JSON.parse(readFileSync(join(directory, "lab.register"), "utf8")).text);
  assert.deepEqual(register.members, [winner.id]);

  cluster.start(winner);
  await cluster.together(one, two);
  assert.equal((await cluster.systole(loser, "property", "get", "batch-limit")).out, "7\n");

  await t.test("a refused node continues once the operator accepts the loss of the other node's changes", async () => {
    await cluster.until("the arbiter has a vote", () => quorumOf(cluster, loser)?.arbiter?.votes || undefined);
    await cluster.powerOff(loser);
    await cluster.together(winner);
    const lost = await cluster.systole(winner, "property", "set", "batch-limit", "9");
    assert.equal(lost.code, 0, lost.err);

    await cluster.powerOff(winner);
    cluster.start(loser);
    const refusal = await cluster.until("it is refused", () => {
      const quorum = quorumOf(cluster, loser);
      return quorum?.established === true && quorum.reason.includes(`${winner.name} continued in primary view`)
        ? quorum
        : undefined;
    });
    assert.equal(refusal.quorate, false);
    const taken = await cluster.systole(loser, "cib", "recover", "--accept-loss");
    assert.equal(taken.code, 0, taken.err);
    await cluster.together(loser);
    cluster.start(winner);
    await cluster.together(one, two);
    assert.notEqual((await cluster.systole(winner, "property", "get", "batch-limit")).out, "9\n");
  });
});
