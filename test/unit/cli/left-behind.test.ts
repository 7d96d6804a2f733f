// `status` lists what commands have left behind, such as a standby, a maintenance or the constraint of a move. Tests
// that the command shown with each entry clears it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { leftBehind } from "../../../runtime/model/status/left-behind.ts";
import { FakeNode, NOON_EPOCH_MS } from "./fake-node.ts";
import { FaultyCluster, serve } from "./simulated-node.ts";

const COMMANDS = [
  "standby n2",
  "maintenance on --node n1",
  "maintenance on",
  "resource move web n1 --no-wait",
  "resource move desk --from n2 --no-wait",
  "resource move database-clone --from n1 --promoted --lifetime 1h --no-wait",
  "resource update web --meta maintenance=true",
  "resource update database --meta is-managed=false",
];

test("each advised command clears its leftover, and nothing else", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  for (const command of COMMANDS) assert.equal((await node.run(command)).code, 0, command);
  const left = leftBehind(node.cib, NOON_EPOCH_MS);
  assert.equal(left.length, COMMANDS.length);
  const subjects = left.flatMap(({ resource, metaAttribute = "move" }) =>
    resource ? `${resource} ${metaAttribute}` : [],
  );
  assert.deepEqual(subjects.sort(), [
    "database is-managed",
    "database-clone move",
    "desk move",
    "web maintenance",
    "web move",
  ]);

  for (const [at, { command, text }] of left.entries()) {
    const { code, err } = await node.run(command.replace(/^systole /, ""));
    assert.equal(code, 0, `${command}: ${err}`);
    const rest = leftBehind(node.cib, NOON_EPOCH_MS).map((one) => one.text);
    assert.deepEqual(
      rest,
      left.slice(at + 1).map((one) => one.text),
      text,
    );
  }
});

test("an expired move is not listed", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  await node.run("resource move web n1 --lifetime 1h --no-wait");
  assert.equal(leftBehind(node.cib, Date.now()).length, 1);
  assert.equal(leftBehind(node.cib, Date.now() + 3_700_000).length, 0);
});

test("a failed move is not said to keep the resource on its target", async (t) => {
  const cluster = new FaultyCluster('<primitive id="web" class="ocf" provider="systole" type="dummy"/>');
  const run = await serve(t, cluster);
  cluster.faults.add("start web n2");
  assert.notEqual((await run("resource move web n2")).code, 0);

  const { out } = await run("status");
  assert.doesNotMatch(out, /kept on n2/);
  assert.match(out, /web prefers n2 because of a move.*systole resource clear web/);
});
