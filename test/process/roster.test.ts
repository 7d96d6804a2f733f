// Tests that the node list and key in the replicated log survive absent nodes, full restarts, and a crash during a change.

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
import { type Field, type FieldNode, PROGRAM } from "./field.ts";
import { adding, does, keyFileOf, namesIn, stop, threeOfFour } from "./three-of-four.ts";

async function cibOf(field: Field, node: FieldNode) {
  return (await field.client(node).call("cib-query", {})).element;
}

function stateOf(field: Field, on: FieldNode, name: string): string | undefined {
  return field.status(on)?.nodes.find((node) => node.name === name)?.state;
}

/** Kills all nodes at once, so that the status is lost. */
async function killAll(field: Field, ...nodes: readonly FieldNode[]): Promise<void> {
  for (const node of nodes) field.signal(node, "SIGKILL");
  for (const node of nodes) await field.ended(node);
}

test("a node that missed a removal and coordinates after a restart of all does not fence the removed machine", async (t) => {
  const { field, one, two, three, four } = await threeOfFour(t, { "dc-deadtime": "1s" });
  await does(field, one, ...adding("n4", 4));
  field.start(four);
  await field.together(one, two, three, four);
  await eventually(async () => /4 of 4 votes/.test(await does(field, two, "status")), "the vote of n4");
  await stop(field, one);
  await field.together(two, three, four);
  assert.match((await field.systole(two, "member", "remove", "n4")).err, /vote does not count any more/);
  await stop(field, four);
  await field.together(two, three);
  await does(field, two, "member", "remove", "n4");
  assert.equal(pendingRosterChanges(await cibOf(field, two)).length, 1, "the file of n1");
  await does(field, two, "property", "set", "dc-deadtime", "5min");

  await killAll(field, two, three);
  const since = field.watch.events.length;
  for (const node of [one, two, three]) field.start(node);
  await field.together(one, two, three);
  await does(field, two, "property", "set", "dc-deadtime", "1s");
  // An unclean node would block this until it is fenced.
  await does(field, one, "resource", "create", "later", "dummy");
  assert.deepEqual(namesIn(one), ["n1", "n2", "n3"]);
  assert.deepEqual(pendingRosterChanges(await cibOf(field, one)), []);
  assert.deepEqual(
    field.watch.events.slice(since).filter(({ node }) => node === "n4"),
    [],
  );

  // With its old files, the removed machine learns that it was removed, and stops.
  const logged = field.log(four, 10_000).length;
  field.start(four);
  assert.equal(await field.ended(four), EXIT.config, field.log(four));
  // With an old key it cannot decrypt that message, but it sees that the others are alive.
  await does(field, one, "key", "change");
  field.start(four);
  await eventually(
    async () => /another cluster key/.test((await field.systole(four, "status")).out),
    "a dropped notice",
  );
  assert.doesNotMatch(
    (await field.systole(four, "status")).out + field.log(four, 10_000).slice(logged),
    /fence confirm/,
  );
  assert.equal(JSON.parse(await does(field, one, ...adding("n5", 5), "--json")).id, 5, "the id of n4 is not reused");
});

test("a node that missed an addition lets the new node in after a restart of all, and a node that never started is not fenced", async (t) => {
  const { field, one, two, three, four } = await threeOfFour(t);
  await stop(field, one);
  await field.together(two, three);
  await does(field, two, ...adding("n4", 4));
  await does(field, two, ...adding("n5", 5));
  await killAll(field, two, three);
  for (const node of [four, two, three]) field.start(node);
  await field.together(two, three, four);
  field.start(one);
  await field.together(one, two, three, four);
  await eventually(() => namesIn(one).length === 5 && namesIn(four).length === 5, "the files of n1 and n4");
  await eventually(() => stateOf(field, one, "n5") === "offline", "n5 counts as down");
});

test("neither member add nor member remove marks an unseen node as down", async (t) => {
  const { field, one, two, three } = await threeOfFour(t, { "dc-deadtime": "10min" });
  await killAll(field, one, two, three);
  for (const node of [one, two]) field.start(node);
  await field.together(one, two);
  await does(field, one, ...adding("n3", 3));
  assert.match((await field.systole(one, ...adding("other", 3))).err, /n3 has this address/);
  assert.equal((await field.systole(one, "member", "remove", "n3")).code, EXIT.failed);
  assert.doesNotMatch(await does(field, one, "cib", "query"), /<node_state id="3"/);
  await does(field, one, "fence", "confirm", "n3", "--yes");
  await does(field, one, "member", "remove", "n3");
});

test("a node whose file cannot be written works with the new list, and writes it later", async (t) => {
  const { field, one, two, three, four } = await threeOfFour(t);
  await stop(field, three);
  await field.together(one, two);
  await does(field, one, ...adding("n4", 4));
  // A directory at the path of the new file makes the write fail, even for root.
  mkdirSync(`${three.configPath}.new`);
  for (const node of [three, four]) field.start(node);
  await field.together(one, two, three, four);
  // Checks the log, because the event may occur before the test subscribes to this node.
  await eventually(() => field.log(three, 100).includes('"code":"files-unwritten"'), "the failed write");
  assert.match(await does(field, one, "status"), /file of n3/);
  rmdirSync(`${three.configPath}.new`);
  await eventually(async () => pendingRosterChanges(await cibOf(field, one)).length === 0, "the file of n3");
  assert.deepEqual(namesIn(three), ["n1", "n2", "n3", "n4"]);
  assert.equal(rosterOf(await cibOf(field, one))?.nodes.length, 4);
});

test("a key change interrupted by a restart of all nodes completes by itself, with one key everywhere", async (t) => {
  const { field, one, two, three } = await threeOfFour(t);
  const nodes = [one, two, three];
  const changing = field.systole(two, "key", "change");
  // No delay, to kill the nodes while the key is being distributed. The command may still finish first; the outcome must be the same.
  const before = keyFingerprint(readKeyFile(keyFileOf(one)));
  const hasBegun = () => existsSync(`${keyFileOf(one)}.next`) || keyFingerprint(readKeyFile(keyFileOf(one))) !== before;
  let isOver = false;
  void changing.then(() => {
    isOver = true;
  });
  while (!hasBegun() && !isOver) await setImmediate();
  assert.ok(hasBegun());
  await killAll(field, ...nodes);
  for (const node of nodes) field.start(node);
  await field.together(...nodes);
  const { change } = await eventually(async () => {
    const state = keyStateOf(await cibOf(field, one));
    return !isUnderWay(state.change) && state;
  }, "the end of the change");
  const wanted = change?.phase === "done" ? change.fingerprint : before;
  for (const node of nodes) {
    assert.equal(keyFingerprint(readKeyFile(keyFileOf(node))), wanted);
    await eventually(() => !["next", "last"].some((end) => existsSync(`${keyFileOf(node)}.${end}`)), "one key file");
  }
  await does(field, three, "key", "change");
});

test("a newer invitation on any node, or a new key, revokes a token; a token is read from stdin or a file", async (t) => {
  const { field, one, two } = await threeOfFour(t);
  const invite = async (node: FieldNode) => JSON.parse(await does(field, node, "cluster", "invite", "--json")).token;
  const directory = join(field.directory, "new");
  const machine = ["--node", "new", "--dir", directory, "--no-start"];
  const flags = [...machine, "--address", "127.0.0.1:7001", "--address", "127.0.0.1:7002"];
  const joins = async (...words: string[]) =>
    (await field.systole(undefined, "cluster", "join", ...words, ...flags)).code === 0;

  const first = await invite(one);
  const second = await invite(two);
  assert.equal(await joins(first), false);
  await does(field, one, "key", "change");
  assert.equal(await joins(second), false);
  assert.doesNotMatch(await does(field, one, "member", "list"), /new/);

  const file = join(field.directory, "token");
  writeFileSync(file, `\ufeff${await invite(one)}\r\n`);
  assert.equal(await joins(file, "--token-file", file), false, "two tokens");
  assert.equal(await joins("--token-file", "/dev/zero"), false);
  assert.equal(await joins("--token-file", file), true);
  const again = flags.map((flag) => (flag === directory ? `${directory}-again` : flag));
  execFileSync(process.execPath, [PROGRAM, "cluster", "join", "-", ...again], { input: readFileSync(file) });
  assert.ok(existsSync(join(`${directory}-again`, "node.json")));
});
