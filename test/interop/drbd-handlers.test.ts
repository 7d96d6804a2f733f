// Tests DRBD's own fence-peer handlers against running nodes. Only the kernel's part is simulated: the output of
// `drbdsetup events2`.
//
// The exit code tells DRBD whether it may go on writing: 4, the peer is outdated; 7, it is fenced; 5, it is
// unreachable, which suffices only for a disk that is up to date; anything else, no.

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { queryCib } from "../../runtime/client/session.ts";
import { constraintsOf } from "../../runtime/model/cib/sections.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, PROGRAM, pairs } from "../lab/cluster.ts";

const CONSTRAINT = "drbd-fence-by-handler-r0-mirror";
const work = mkdtempSync(join(tmpdir(), "systole-drbd-"));
after(() => rmSync(work, { recursive: true, force: true }));

/**
 * Copies the handlers to `work`, and returns a reason to skip if that fails. The package is only unpacked: installed,
 * it would add udev rules and units to this machine.
 */
function unpackHandlers(): string | false {
  const fetch = "apt-get -qq download drbd-utils && dpkg-deb --extract drbd-utils_*.deb .";
  const root = existsSync("/usr/lib/drbd/crm-fence-peer.9.sh") ? "/" : work;
  if (root === work && spawnSync("sh", ["-c", fetch], { cwd: work }).status !== 0) return "missing: drbd-utils";
  for (const name of ["crm-fence-peer.9.sh", "crm-unfence-peer.9.sh", "../ocf/resource.d/linbit/drbd.shellfuncs.sh"])
    writeScript(`bin/${name.split("/").at(-1)}`, readFileSync(join(root, "usr/lib/drbd", name), "utf8"));
  return false;
}

function writeScript(path: string, text: string): void {
  mkdirSync(dirname(join(work, path)), { recursive: true });
  writeFileSync(join(work, path), text, { mode: 0o755 });
}

const STUBS = {
  "bin/uname": 'echo "$NODE"',
  "bin/logger": `cat >>${work}/log`,
  "bin/drbdsetup": `echo "exists resource name:r0 role:Primary
exists connection name:r0 peer-node-id:1 role:Secondary
exists device name:r0 volume:0 disk:$DISK
exists peer-device name:r0 peer-node-id:1 volume:0 peer-disk:$PEER_DISK
exists -"`,
  // A stand-in for DRBD's agent. Its state file has the monitor's exit code (8: promoted). Its stop waits while the
  // file "hold" exists.
  "agents/test/drbd": `state=${work}/state-$(crm_node -n)
case $1 in
  meta-data) echo '<resource-agent name="drbd"><parameters><parameter name="drbd_resource"/></parameters></resource-agent>' ;;
  start | demote) echo 0 >"$state" ;;
  promote) echo 8 >"$state" ;;
  stop) while [ -e ${work}/hold ]; do sleep 0.1; done; rm -f "$state" ;;
  monitor) exit "$(cat "$state" || echo 7)" ;;
esac`,
};

const MIRROR = `<clone id="mirror"><meta_attributes id="m">${pairs("m", { promotable: "true" })}</meta_attributes>
<primitive id="drbd" class="ocf" provider="test" type="drbd"><instance_attributes id="p">${pairs("p", { drbd_resource: "r0" })}</instance_attributes>
<operations><op id="stop" name="stop" interval="0" timeout="300s"/></operations></primitive></clone>`;

interface Call {
  readonly peer: ClusterNode;
  readonly disk?: "UpToDate" | "Consistent";
  /** The peer has caught up, so DRBD calls the other handler. */
  readonly isSynced?: true;
}

/** Runs a handler with the environment of DRBD 9, and resolves to its exit code. */
function handler(node: ClusterNode, { peer, disk = "UpToDate", isSynced }: Call): Promise<number | null> {
  const env = {
    PATH: [join(work, "bin"), join(dirname(PROGRAM), "cluster-tools"), dirname(process.execPath), "/usr/bin"].join(":"),
    SYSTOLE_SOCKET: node.socketPath,
    ...{ NODE: node.name, DISK: disk, PEER_DISK: isSynced ? "UpToDate" : "DUnknown" },
    ...{ DRBD_RESOURCE: "r0", DRBD_MY_NODE_ID: "0", DRBD_NODE_ID_0: node.name, DRBD_NODE_ID_1: peer.name },
    UP_TO_DATE_NODES: isSynced ? "0x3" : "0x1",
  };
  const script = join(work, `bin/crm-${isSynced ? "unfence" : "fence"}-peer.9.sh`);
  // The timeout also limits the retries after a lost race, but those end with the next query anyway.
  const args = ["--lock-file", "NONE", "--timeout", "0"];
  return new Promise((resolve) => {
    const child = execFile(script, args, { env }, () => resolve(child.exitCode));
  });
}

test("DRBD's fence-peer handlers", { skip: unpackHandlers() }, async (t) => {
  for (const [path, text] of Object.entries(STUBS)) writeScript(path, `#!/bin/sh\n${text}\n`);
  const config = { agentFolders: [join(work, "agents")], detectionTimeoutMs: 4_000 };
  const cluster = await Cluster.create(t, { config });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  const scores: Readonly<Record<string, string>> = { n1: "10", n2: "20" };
  const attributes = ({ name }: ClusterNode) => ({ "master-drbd": scores[name] ?? "-INFINITY" });
  // The device can fence nobody, so a lost node stays unclean until it is confirmed.
  await cluster.give(one, configuration(cluster, { resources: MIRROR, attributes, power: { pcmk_host_list: "n9" } }));
  const isPromoted = ({ name }: ClusterNode) => readFileSync(join(work, `state-${name}`), "utf8") === "8\n";
  const promotion = (node: ClusterNode) =>
    eventually(() => existsSync(join(work, `state-${node.name}`)) && isPromoted(node), `${node.name} is promoted`);
  /** The only node that may be promoted, if there is a constraint. */
  const allowed = async (node = one) => {
    const found = constraintsOf((await queryCib(cluster.client(node))).cib).find(
      (each) => each.attributes["id"] === CONSTRAINT,
    );
    return found?.children[0]?.children[0]?.attributes["value"];
  };
  // Runs the handler on `node`. Asserts its exit code, and which node the constraint then allows (undefined: no
  // constraint).
  const assertHandler = async (node: ClusterNode, call: Call, code: number, allowedNode: ClusterNode | undefined) => {
    const found = [await handler(node, call), await allowed(node)];
    assert.deepEqual(found, [code, allowedNode?.name], readFileSync(join(work, "log"), "utf8").slice(-3_000));
  };
  await promotion(two);

  await t.test("a reachable peer is kept from promotion, and its own handler fails", async () => {
    await assertHandler(one, { peer: two }, 4, one);
    await promotion(one);
    await assertHandler(two, { peer: one }, 1, one);
  });

  await t.test("an undo does not lift the constraint, but the other handler does", async () => {
    const { changes } = await cluster.client(one).call("cib-history", { limit: 20 });
    const number = changes.findLast(({ why }) => why.includes("cibadmin"))?.number;
    assert.match((await cluster.systole(one, "cib", "undo", `${number}`, "--yes", "--json")).out, /"protected"/);
    await assertHandler(one, { peer: two, isSynced: true }, 0, undefined);
  });

  await t.test("of two primaries that race, one wins", async () => {
    const codes = await Promise.all([handler(one, { peer: two }), handler(two, { peer: one })]);
    const winner = cluster.node((await allowed()) ?? "");
    assert.deepEqual(codes, winner === one ? [4, 1] : [1, 4]);
    await assertHandler(winner, { peer: winner === one ? two : one, isSynced: true }, 0, undefined);
  });

  await t.test("a node that is stopping can still fence its peer", async () => {
    writeFileSync(join(work, "hold"), "");
    cluster.signal(three, "SIGTERM");
    await eventually(async () => (await cluster.client(three).call("status", {})).stopping, "the stop");
    await assertHandler(three, { peer: two }, 4, three);
    await assertHandler(three, { peer: two, isSynced: true }, 0, undefined);
  });

  await t.test("a dead peer is unreachable until it is fenced", async () => {
    await cluster.powerOff(two);
    await assertHandler(one, { peer: two, disk: "Consistent" }, 5, undefined);
    await cluster.together(one, three);
    assert.equal((await cluster.systole(one, "fence", "confirm", two.name, "--yes")).code, 0);
    await eventually(() => cluster.status(one)?.nodes[1]?.state === "offline", "the confirmation");
    await assertHandler(one, { peer: two }, 7, one);
    await assertHandler(one, { peer: two, isSynced: true }, 0, undefined);
  });

  await t.test("without quorum the handler fails, even before the node knows", async () => {
    await cluster.powerOff(three);
    await assertHandler(one, { peer: three }, 1, undefined);
    await eventually(() => cluster.status(one)?.quorum.quorate === false, "the loss of quorum");
    await assertHandler(one, { peer: three }, 1, undefined);
  });
});
