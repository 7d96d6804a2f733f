// Tests `systole doctor` in a real cluster: healthy, then with a small MTU, a wrong name and a lost node; and on a
// machine without a node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { Cluster } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", { ping: "iputils-ping" });

/** The command of a problem that every test node has, because it runs as root outside a systemd unit. */
const FALLBACK_COMMAND = "systemctl status systole";

interface Found {
  readonly ok: boolean;
  readonly findings: readonly { node: string; topic: string; text: string; command: string }[];
}

test("problems are reported with the command that fixes them", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, losesNodes: true });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  let nodesOnFallback: readonly string[] = [];
  const runDoctor = async () => {
    const { code, out, err } = await cluster.systole(one, "doctor", "--json", "--config", one.configPath);
    const found: Found = JSON.parse(out);
    assert.equal(code, found.ok ? 0 : 1, err);
    const onFallback = found.findings.filter(({ command }) => command === FALLBACK_COMMAND);
    nodesOnFallback = onFallback.map(({ node }) => node);
    // This machine may be low on disk space, or deny real-time priority. The cluster has no fence device.
    return found.findings
      .filter((finding) => !onFallback.includes(finding))
      .filter(({ topic, command }) => topic !== "space" && !/^systole (status|fence-device create)$/.test(command))
      .map(({ node, topic, command }) => [node, topic, command].join(": "));
  };
  assert.deepEqual(await runDoctor(), []);
  assert.deepEqual(nodesOnFallback, ["n1", "n2", "n3"], "they run as root, outside a unit");

  const [program = "", ...enter] = cluster.networks?.enter(2) ?? [];
  execFileSync(program, [...enter, "ip", "link", "set", "dev", "link1", "mtu", "1000"]);
  cluster.signal(three, "SIGTERM");
  assert.equal(await cluster.ended(three), 0);
  await cluster.together(one, two);
  assert.deepEqual(await runDoctor(), [
    "n3: cluster: systemctl start systole",
    "n1: links: tracepath -n 10.99.2.2",
    "n2: links: ip link set dev link1 mtu 1500",
    "n2: links: ip link set dev link1 mtu 1500",
  ]);

  cluster.signal(one, "SIGTERM");
  assert.equal(await cluster.ended(one), 0);
  assert.equal((await runDoctor())[0], "n1: cluster: systemctl start systole");
  assert.deepEqual(nodesOnFallback, [], "the command is not taken for a node");
});
