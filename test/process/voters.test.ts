// Grows a cluster from three nodes to five, and shrinks it to four. The nodes' files change one by one, and the votes follow automatically, one at a time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { votersText } from "../../runtime/services/controller/voters.ts";
import { eventually } from "../eventually.ts";
import { Field, type FieldNode } from "./field.ts";

test("the committed votes follow the files as nodes join and leave, one vote per change", async (t) => {
  const field = await Field.create(t, { nodes: 5 });
  const [one, two, three, four, five] = field.nodes;
  assert.ok(one && two && three && four && five);
  const links = (node: FieldNode): unknown =>
    ["127.30.0.", "127.40.0."].map((network) => ({ address: `${network}${node.id}`, port: field.port }));
  const knows = (node: FieldNode, ...nodes: readonly FieldNode[]): void =>
    field.configure(node, { nodes: nodes.map((other) => ({ id: other.id, name: other.name, links: links(other) })) });
  const read = async (): Promise<string | undefined> =>
    votersText((await field.client(one).call("cib-query", {})).element);
  const votes = (wanted: string) =>
    eventually(async () => (await read()) === wanted, `the votes ${wanted}`, { state: read });
  const restart = async (node: FieldNode, ...members: readonly FieldNode[]): Promise<void> => {
    field.signal(node, "SIGTERM");
    assert.equal(await field.ended(node), 0);
    field.start(node);
    await field.together(...members);
  };

  for (const node of [one, two, three]) knows(node, one, two, three);
  for (const node of [one, two, three]) field.start(node);
  await field.together(one, two, three);
  await votes("1:1 2:1 3:1");

  const old = [one, two, three] as const;
  for (const node of field.nodes) knows(node, ...field.nodes);
  for (const node of old) await restart(node, ...old);
  assert.equal(await read(), "1:1 2:1 3:1", "nobody who is away gets a vote");
  for (const node of [four, five]) field.start(node);
  await field.together(...field.nodes);
  await votes("1:1 2:1 3:1 4:1 5:1");
  const { changes } = await field.client(one).call("cib-history", { limit: 100 });
  const steps = changes.filter((change) => change.who.startsWith("coordinator"));
  assert.ok(steps.length >= 3, "a change for the list, and one for each vote");

  field.signal(five, "SIGTERM");
  assert.equal(await field.ended(five), 0);
  const left = [one, two, three, four] as const;
  await field.together(...left);
  for (const node of left) knows(node, ...left);
  for (const node of left) await restart(node, ...left);
  await votes("1:1 2:1 3:1 4:1");
});
