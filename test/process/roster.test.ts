// Tests that the node list and key in the replicated log survive absent nodes, full restarts, and a crash during a
// change.
//
// `threeOfFour` starts n1 to n3 with the service `app`, and prepares a machine for n4. `namesIn` lists the nodes in a
// node's configuration file.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { isUnderWay, keyStateOf, pendingRosterChanges, rosterOf } from "../../runtime/model/records/roster.ts";
import { keyFingerprint, readKeyFile } from "../../runtime/node/config/key.ts";
import { EXIT } from "../../runtime/os/errors.ts";
import { eventually } from "../eventually.ts";
import { type Cluster, type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { keyFileOf, memberAddArgs, mustRun, namesIn, stop, threeOfFour } from "./three-of-four.ts";

type Machines = Awaited<ReturnType<typeof threeOfFour>>;

async function cibOf(cluster: Cluster, node: ClusterNode) {
  return (await cluster.client(node).call("cib-query", {})).element;
}

function stateOf(cluster: Cluster, on: ClusterNode, name: string): string | undefined {
  return cluster.status(on)?.nodes.find((node) => node.name === name)?.state;
}

/** Kills all nodes at once, so that the status is lost. */
async function killAll(cluster: Cluster, ...nodes: readonly ClusterNode[]): Promise<void> {
  for (const node of nodes) cluster.signal(node, "SIGKILL");
  for (const node of nodes) await cluster.ended(node);
}

test("a node that missed a removal and coordinates after a restart of all does not fence the removed machine", async (t) => {
  const { cluster, one, two, three, four } = await threeOfFour(t, { "dc-deadtime": "1s" });
  await mustRun(cluster, one, ...memberAddArgs("n4", 4));
  cluster.start(four);
  await cluster.together(one, two, three, four);
  await eventually(async () => /4 of 4 votes/.test(await mustRun(cluster, two, "status")), "the vote of n4");
  await stop(cluster, one);
  await cluster.together(two, three, four);
  assert.match((await cluster.systole(two, "member", "remove", "n4")).err, /only its vote was removed/);
  await stop(cluster, four);
  await cluster.together(two, three);
  await mustRun(cluster, two, "member", "remove", "n4");
  assert.equal(pendingRosterChanges(await cibOf(cluster, two)).length, 1, "the file of n1");
  await mustRun(cluster, two, "property", "set", "dc-deadtime", "5min");

  await killAll(cluster, two, three);
  const since = cluster.watch.events.length;
  for (const node of [one, two, three]) cluster.start(node);
  await cluster.together(one, two, three);
  await mustRun(cluster, two, "property", "set", "dc-deadtime", "1s");
  // An unclean node would block this until it is fenced.
  await mustRun(cluster, one, "resource", "create", "later", "dummy");
  assert.deepEqual(namesIn(one), ["n1", "n2", "n3"]);
  assert.deepEqual(pendingRosterChanges(await cibOf(cluster, one)), []);
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ node }) => node === "n4"),
    [],
  );

  // With its old files, the removed machine learns that it was removed, and stops.
  const logged = cluster.log(four, 10_000).length;
  cluster.start(four);
  assert.equal(await cluster.ended(four), EXIT.config, cluster.log(four));
  // With an old key it cannot decrypt that message, but it sees that the others are alive.
  await mustRun(cluster, one, "key", "change");
  cluster.start(four);
  await eventually(
    async () => /another cluster key/.test((await cluster.systole(four, "status")).out),
    "a dropped notice",
  );
  assert.doesNotMatch(
    (await cluster.systole(four, "status")).out + cluster.log(four, 10_000).slice(logged),
    /fence confirm/,
  );
  assert.equal(
    JSON.parse(await mustRun(cluster, one, ...memberAddArgs("n5", 5), "--json")).id,
    5,
    "the id of n4 is not reused",
  );
});

test("a node that missed an addition lets the new node in after a restart of all, and a node that never started is not fenced", async (t) => {
  const { cluster, one, two, three, four } = await threeOfFour(t);
  await stop(cluster, one);
  await cluster.together(two, three);
  await mustRun(cluster, two, ...memberAddArgs("n4", 4));
  await mustRun(cluster, two, ...memberAddArgs("n5", 5));
  await killAll(cluster, two, three);
  for (const node of [four, two, three]) cluster.start(node);
  await cluster.together(two, three, four);
  cluster.start(one);
  await cluster.together(one, two, three, four);
  await eventually(() => namesIn(one).length === 5 && namesIn(four).length === 5, "the files of n1 and n4");
  await eventually(() => stateOf(cluster, one, "n5") === "offline", "n5 counts as down");
});

/** Neither member add nor member remove marks an unseen node as down. */
async function unseenNode({ cluster, one, two, three }: Machines): Promise<void> {
  await killAll(cluster, one, two, three);
  for (const node of [one, two]) cluster.start(node);
  await cluster.together(one, two);
  await mustRun(cluster, one, ...memberAddArgs("n3", 3));
  assert.match((await cluster.systole(one, ...memberAddArgs("other", 3))).err, /n3 has this address/);
  assert.equal((await cluster.systole(one, "member", "remove", "n3")).code, EXIT.failed);
  assert.doesNotMatch(await mustRun(cluster, one, "cib", "query"), /<node_state id="3"/);
  await mustRun(cluster, one, "fence", "confirm", "n3", "--yes");
  await mustRun(cluster, one, "member", "remove", "n3");
}

/** A node that rejoins before the new node starts works with the new list, and writes its file once it can. */
async function lateFile({ cluster, one, two, three, four }: Machines): Promise<void> {
  await stop(cluster, three);
  await cluster.together(one, two);
  assert.match(await mustRun(cluster, one, ...memberAddArgs("n4", 4)), /^n3: offline/);
  // A directory at the path of the new file makes the write fail, even for root.
  mkdirSync(`${three.configPath}.new`);
  cluster.start(three);
  await cluster.together(one, two, three);
  cluster.start(four);
  await cluster.together(one, two, three, four);
  // Checks the log, because the event may occur before the test subscribes to this node.
  await eventually(() => cluster.log(three, 100).includes('"code":"files-unwritten"'), "the failed write");
  assert.match(await mustRun(cluster, one, "status"), /file of n3/);
  rmdirSync(`${three.configPath}.new`);
  await eventually(async () => pendingRosterChanges(await cibOf(cluster, one)).length === 0, "the file of n3");
  assert.deepEqual(namesIn(three), ["n1", "n2", "n3", "n4"]);
  assert.equal(rosterOf(await cibOf(cluster, one))?.nodes.length, 4);
}

/** A key change interrupted by a restart of all nodes completes by itself, with one key everywhere. */
async function interruptedKeyChange({ cluster, one, two, three }: Machines): Promise<void> {
  const nodes = [one, two, three];
  const changing = cluster.systole(two, "key", "change");
  // No delay, to kill the nodes while the key is being distributed. The command may still finish first; the outcome
  // must be the same.
  const before = keyFingerprint(readKeyFile(keyFileOf(one)));
  const hasBegun = () => existsSync(`${keyFileOf(one)}.next`) || keyFingerprint(readKeyFile(keyFileOf(one))) !== before;
  let isOver = false;
  void changing.then(() => {
    isOver = true;
  });
  while (!hasBegun() && !isOver) await setImmediate();
  assert.ok(hasBegun());
  await killAll(cluster, ...nodes);
  for (const node of nodes) cluster.start(node);
  await cluster.together(...nodes);
  const { change } = await eventually(async () => {
    const state = keyStateOf(await cibOf(cluster, one));
    return !isUnderWay(state.change) && state;
  }, "the end of the change");
  const wanted = change?.phase === "done" ? change.fingerprint : before;
  for (const node of nodes) {
    assert.equal(keyFingerprint(readKeyFile(keyFileOf(node))), wanted);
    await eventually(() => !["next", "last"].some((end) => existsSync(`${keyFileOf(node)}.${end}`)), "one key file");
  }
  await mustRun(cluster, three, "key", "change");
  await eventually(async () => !isUnderWay(keyStateOf(await cibOf(cluster, one)).change), "the end of the next change");
}

/** A newer invitation on any node, or a new key, revokes a token. A token is read from stdin or a file. */
async function tokens({ cluster, one, two }: Machines): Promise<void> {
  const invite = async (node: ClusterNode) =>
    JSON.parse(await mustRun(cluster, node, "cluster", "invite", "--json")).token;
  const directory = join(cluster.directory, "new");
  const machine = ["--node", "new", "--dir", directory, "--no-start"];
  const flags = [...machine, "--address", "127.0.0.1:7001", "--address", "127.0.0.1:7002"];
  const joins = async (...words: string[]) =>
    (await cluster.systole(undefined, "cluster", "join", ...words, ...flags)).code === 0;

  const first = await invite(one);
  const second = await invite(two);
  assert.equal(await joins(first), false);
  await mustRun(cluster, one, "key", "change");
  assert.equal(await joins(second), false);
  assert.doesNotMatch(await mustRun(cluster, one, "member", "list"), /new/);

  const file = join(cluster.directory, "token");
  writeFileSync(file, `\ufeff${await invite(one)}\r\n`);
  assert.equal(await joins(file, "--token-file", file), false, "two tokens");
  assert.equal(await joins("--token-file", "/dev/zero"), false);
  assert.equal(await joins("--token-file", file), true);
  const again = flags.map((flag) => (flag === directory ? `${directory}-again` : flag));
  execFileSync(process.execPath, [PROGRAM, "cluster", "join", "-", ...again], { input: readFileSync(file) });
  assert.ok(existsSync(join(`${directory}-again`, "node.json")));
}

test("after a restart of all, a key change completes, and an unseen node is not marked as down", async (t) => {
  const machines = await threeOfFour(t, { "dc-deadtime": "10min" });

  await interruptedKeyChange(machines);
  await unseenNode(machines);
});

test("a node is added while another is away, and a further one joins only with a valid token", async (t) => {
  const machines = await threeOfFour(t);

  await lateFile(machines);
  await tokens(machines);
});
