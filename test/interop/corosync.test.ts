// Runs the whole demo on three nodes with real Corosync daemons. After each crash or partition the service fails over,
// the node rejoins, and all nodes have the same configuration.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conformTransport, findingsIn } from "systole/sdk/testing";
import corosync from "../../plugins/comms/corosync/mod.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { EXIT } from "../../runtime/os/errors.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing, machinesOf } from "../lab/testbed.ts";
import { Client, RealDaemons } from "./corosync-daemons.ts";

/** A failure mode of a node, and the repair that it needs besides a restart. */
interface Loss {
  readonly what: string;
  lose(cluster: Cluster, lab: CorosyncRing, victim: ClusterNode): Promise<void> | void;
  mend?(lab: CorosyncRing, victim: ClusterNode): void;
  /** Expected error of a node that is started before the repair. */
  readonly refusal?: RegExp;
}

const LOSSES: readonly Loss[] = [
  { what: "the process of Systole dies alone", lose: (cluster, _, victim) => cluster.signal(victim, "SIGKILL") },
  {
    what: "the machine dies",
    async lose(cluster, lab, victim) {
      lab.run("kill", victim.name);
      await cluster.powerOff(victim);
    },
    mend: (lab, { name }) => lab.start(name),
  },
  {
    what: "the corosync daemon dies alone",
    lose: (_, lab, { name }) => lab.killDaemon(name),
    mend: (lab, { name }) => lab.startDaemon(name),
    refusal: /Corosync does not answer on this machine .*Restart it: systemctl restart corosync/,
  },
  {
    what: "the corosync daemon hangs",
    lose: (_, lab, { name }) => lab.signalDaemon(name, "STOP"),
    mend: (lab, { name }) => lab.signalDaemon(name, "CONT"),
    refusal: /Corosync does not answer on this machine/,
  },
  {
    what: "the network is cut",
    lose: (_, lab, { name }) => void lab.run("cut", name),
    mend: (lab, { name }) => void lab.run("heal", name),
  },
];

test("a cluster on corosync daemons survives every loss of a node", { skip: requires(...COROSYNC) }, async (t) => {
  const lab = new CorosyncRing(3, "--no-pacemaker", "--crypto", "--token", "1000", "--token-coefficient", "0");
  // The daemons detect failures. A node that is briefly starved of CPU must not count as failed, however busy this
  // machine is.
  const config = { transport: { name: "corosync" }, detectionTimeoutMs: 5_000, mainSilenceMs: 30_000 };
  const cluster = await Cluster.create(t, {
    machines: machinesOf(lab),
    config,
  });
  t.after(() => lab.remove());
  const [n1, n2, victim] = cluster.nodes;
  assert.ok(n1 && n2 && victim);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  await cluster.give(n1, configuration(cluster, { constraints: prefer, resources: dummy("app") }));

  for (const { what, lose, mend, refusal } of LOSSES) {
    await t.test(what, async () => {
      await cluster.runs(n1, "app", (on) => on === victim.name);
      const since = cluster.watch.events.length;
      await lose(cluster, lab, victim);
      await cluster.event(
        `${victim.name} fenced`,
        since,
        ({ code, node }) => code === "fenced" && node === victim.name,
      );
      await cluster.runs(n1, "app", (on) => on !== victim.name);
      assert.equal(await cluster.ended(victim), "SIGKILL");
      if (refusal !== undefined) {
        cluster.start(victim);
        assert.equal(await cluster.ended(victim), EXIT.system);
        assert.match(cluster.log(victim), refusal);
      }
      mend?.(lab, victim);
      cluster.start(victim);
      await cluster.together(...cluster.nodes);
    });
  }

  await t.test("Corosync's expected votes count in our quorum", async () => {
    for (const votes of ["5", "3"]) {
      lab.run("exec", "n1", "corosync-quorumtool", "-e", votes);
      const wanted = `Quorum: 3 of ${votes} expected votes`;
      await cluster.until(wanted, () => cluster.status(n1)?.quorum.reason.startsWith(wanted) || undefined);
    }
  });

  await cluster.runs(n1, "app", (on) => on === victim.name);
  await eventually(async () => {
    const output = await Promise.all(cluster.nodes.map((node) => cluster.systole(node, "cib", "query")));
    const [first, ...others] = output.map(({ out }) => parseXml(out));
    for (const other of others) assert.deepEqual(other, first);
    return true;
  }, "all nodes have the same CIB");

  await t.test("a node that is stopped leaves, and is not fenced", async () => {
    const since = cluster.watch.events.length;
    await cluster.systole(victim, "stop");
    assert.equal(await cluster.ended(victim), EXIT.ok);
    await cluster.together(n1, n2);
    await cluster.runs(n1, "app");
    assert.ok(!cluster.watch.events.slice(since).some(({ code }) => code === "fenced"));
  });
});

test("with Corosync's default timeouts, a machine failure blocks messages for seconds, and only that machine is fenced", {
  skip: requires(...COROSYNC),
}, async (t) => {
  const lab = new CorosyncRing(3, "--no-pacemaker");
  const cluster = await Cluster.create(t, {
    machines: machinesOf(lab),
  });
  t.after(() => lab.remove());
  const [n1, n2, victim] = cluster.nodes;
  assert.ok(n1 && n2 && victim);
  for (const node of cluster.nodes) {
    const file = lab.path(node.name, "etc-corosync/corosync.conf");
    const { out } = await cluster.systole(undefined, "import", file, "--transport", "corosync", "--node", node.name);
    const { transport, detectionTimeoutMs } = JSON.parse(out);
    assert.deepEqual({ transport, detectionTimeoutMs }, { transport: { name: "corosync" }, detectionTimeoutMs: 8_030 });
    cluster.configure(node, { transport, detectionTimeoutMs });
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);
  await cluster.give(n1, configuration(cluster));
  await cluster.runs(n1, "app");
  const since = cluster.watch.events.length;
  lab.run("cut", victim.name);
  // Both survivors have messages for each other in the meantime.
  await Promise.all([n1, n2].map((node) => cluster.systole(node, "resource", "cleanup", "app")));
  await cluster.event("the lost node is fenced", since, ({ code }) => code === "fenced");
  await cluster.together(n1, n2);
  await cluster.runs(n1, "app", (on) => on !== victim.name);
  const fenced = cluster.watch.events.slice(since).filter(({ code }) => code === "fenced");
  assert.deepEqual([...new Set(fenced.map(({ node }) => node))], [victim.name]);
  for (const node of [n1, n2])
    assert.doesNotMatch(cluster.log(node, 10_000), /without it for a while|cannot be kept|acknowledges no messages/);
});

test("the transport conforms over real daemons", { skip: requires(...COROSYNC) }, async (t) => {
  const lab = new CorosyncRing(3, "--no-pacemaker", "--transport", "udpu");
  const daemons = new RealDaemons(lab);
  t.after(() => {
    daemons.end();
    lab.remove();
  });
  const [a, b, c] = ["n1", "n2", "n3"].map((id) => ({ id, addresses: [`10.77.0.${id.slice(1)}:7001`] }));
  assert.ok(a && b && c);
  const report = await conformTransport(corosync, { nodes: [a, b, c], daemons });
  assert.deepEqual(findingsIn(report), []);
});

test("a client neither blocks on a hung daemon nor loses messages", {
  skip: requires(...COROSYNC),
}, async (t) => {
  const lab = new CorosyncRing(1, "--no-pacemaker", "--transport", "udpu");
  const client = new Client(lab.enter("n1"));
  t.after(() => {
    client.end();
    lab.remove();
  });
  await client.ask({ type: "join", group: "hang" }, "joined");
  const messages = 2_000;
  const received: number[] = [];
  const all = new Promise<void>((resolve) => {
    client.receive = (event) => {
      if (event.type === "message" && received.push(event.bytes.length) === messages) resolve();
    };
  });
  lab.signalDaemon("n1", "STOP");
  const sizes = Array.from({ length: messages }, (_, index) => 1 + (index % 300));
  for (const size of sizes) client.send({ type: "send", bytes: new Uint8Array(size) });
  // The answer shows that the client has accepted all messages without blocking.
  await client.ask({ type: "call" }, "here");
  assert.deepEqual(received, []);
  lab.signalDaemon("n1", "CONT");
  await all;
  assert.deepEqual(received, sizes);
});
