// Tests adding and removing nodes and rotating the key while the cluster keeps its services running.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { keyFingerprint, readKeyFile } from "../../runtime/node/config/key.ts";
import { eventually } from "../eventually.ts";
import type { Field, FieldNode } from "./field.ts";
import { does, namesIn, threeOfFour } from "./three-of-four.ts";

/** Asserts that nothing was fenced, restarted or lost since then. */
function assertUndisturbed(field: Field, since: number): void {
  const codes = ["node-unclean", "fenced", "fence-begins", "stop", "start"];
  assert.deepEqual(
    field.watch.events.slice(since).filter(({ code }) => codes.includes(code)),
    [],
  );
}

test("a node is added and another removed while a service keeps running", async (t) => {
  const { field, one, two, three, four } = await threeOfFour(t);
  const since = field.watch.events.length;
  const links: { links: { address: string }[] }[] = JSON.parse(readFileSync(four.configPath, "utf8")).nodes;
  const addresses = links[3]?.links.flatMap(({ address }) => ["--address", address]) ?? [];
  assert.match(
    await does(field, two, "member", "add", "n4", ...addresses),
    /^n4 belongs to the cluster now, with the id 4/,
  );
  for (const node of [one, two, three]) assert.deepEqual(namesIn(node), ["n1", "n2", "n3", "n4"]);
  assert.match(await does(field, one, "member", "list"), /n4 .*not here/);
  await does(field, one, "member", "add", "n4", ...addresses);
  field.start(four);
  await field.together(one, two, three, four);

  const refused = await field.systole(one, "member", "remove", "n3");
  assert.match(refused.err, /n3 runs\. .* Nothing was changed/);
  field.signal(three, "SIGTERM");
  assert.equal(await field.ended(three), 0, field.log(three));
  await field.together(one, two, four);
  assert.match(await does(field, one, "member", "remove", "n3"), /does not belong to the cluster any more/);
  for (const node of [one, two, four]) assert.deepEqual(namesIn(node), ["n1", "n2", "n4"]);
  assert.doesNotMatch(await does(field, two, "member", "list"), /n3/);
  await field.until(
    "the status without n3",
    () => field.status(two)?.nodes.every(({ name }) => name !== "n3") || undefined,
  );
  assertUndisturbed(field, since);

  // Two of three are a majority, so the votes have followed the node list.
  await field.powerOff(four);
  await field.event("n4 is fenced", since, ({ code, node }) => code === "fenced" && node === "n4");
  await field.runs(one, "app");
});

test("a node that was down during an addition gets the new list when it rejoins", async (t) => {
  const { field, one, two, three, four } = await threeOfFour(t);
  field.signal(three, "SIGTERM");
  assert.equal(await field.ended(three), 0, field.log(three));
  await field.together(one, two);
  const said = await does(field, one, "member", "add", "n4", "--address", "127.30.0.4", "--address", "127.40.0.4");
  assert.match(said, /^n3: offline/);
  field.start(four);
  await field.together(one, two, four);
  field.start(three);
  await field.together(one, two, three, four);
  await eventually(() => namesIn(three).join() === "n1,n2,n3,n4", "the file of n3");
});

test("a node that rejoins before the new node starts gets the new list, too", async (t) => {
  const { field, one, two, three, four } = await threeOfFour(t);
  field.signal(three, "SIGTERM");
  assert.equal(await field.ended(three), 0, field.log(three));
  await field.together(one, two);
  await does(field, one, "member", "add", "n4", "--address", "127.30.0.4", "--address", "127.40.0.4");
  field.start(three);
  await field.together(one, two, three);
  field.start(four);
  await field.together(one, two, three, four);
  await eventually(() => namesIn(three).join() === "n1,n2,n3,n4", "the file of n3");
});

test("the key is rotated while a service keeps running, also in a key file supplied by the administrator", async (t) => {
  const { field, one, two, three } = await threeOfFour(t);
  const since = field.watch.events.length;
  const fingerprints = () =>
    new Set([one, two, three].map((node) => keyFingerprint(readKeyFile(join(node.directory, "own.key")))));
  const [first] = fingerprints();
  assert.match(await does(field, one, "key", "change"), /n1, n2, n3 have a new key/);
  const [second, ...others] = fingerprints();
  assert.deepEqual(others, []);
  assert.notEqual(second, first);

  await does(field, one, "key", "new", join(field.directory, "brought.key"));
  const brought = keyFingerprint(readKeyFile(join(field.directory, "brought.key")));
  const change = () => field.systole(two, "key", "change", "--fingerprint", brought);
  assert.match((await change()).err, /n1: it has no file .*own\.key\.next/);
  for (const node of [one, two, three]) {
    const text = readFileSync(join(field.directory, "brought.key"));
    writeFileSync(join(node.directory, "own.key.next"), text, { mode: 0o600 });
  }
  assert.equal((await change()).code, 0);
  assert.deepEqual([...fingerprints()], [brought]);
  assertUndisturbed(field, since);

  // A restarted node has the new key.
  field.signal(three, "SIGTERM");
  assert.equal(await field.ended(three), 0, field.log(three));
  field.start(three);
  await field.together(one, two, three);
});

test("two nodes are added concurrently from two nodes, and a node whose services still run is not removed", async (t) => {
  const { field, one, two, three } = await threeOfFour(t);
  const add = (by: FieldNode, id: number) =>
    does(field, by, "member", "add", `n${id}`, "--address", `127.30.0.${id}`, "--address", `127.40.0.${id}`);
  await Promise.all([add(one, 4), add(two, 5), add(three, 6)]);
  for (const node of [one, two, three]) assert.deepEqual(namesIn(node).sort(), ["n1", "n2", "n3", "n4", "n5", "n6"]);
  for (const name of ["n4", "n5", "n6"]) await does(field, two, "member", "remove", name);

  const on = field.node(await field.runs(one, "app"));
  const others = [one, two, three].filter((node) => node !== on);
  const [other] = others;
  assert.ok(other);
  await does(field, on, "stop", "--keep-services");
  await field.together(...others);
  assert.match((await field.systole(other, "member", "remove", on.name)).err, /but app may still run there/);
  assert.equal(await field.runs(other, "app"), on.name);
});
