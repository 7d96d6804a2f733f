// Tests which members are asked for the output of services.

import assert from "node:assert/strict";
import { test } from "node:test";
import { collectOutput } from "../../../../runtime/node/rpc/output.ts";

test("an older or absent node is not asked, and a silent one is told apart from both", async () => {
  const asked: number[] = [];
  const rpc = { self: 1, call: async (id: number): Promise<undefined> => void asked.push(id) };
  const nodes = [1, 2, 3, 4].map((id) => ({ id, name: `n${id}` }));
  const members = [
    { id: 2, featureLevel: 5 },
    { id: 3, featureLevel: 6 },
  ];

  const states = [];
  for (const node of ["n2", "n3", "n4", "n5"])
    states.push((await collectOutput(rpc, nodes, members, { node, resources: ["web"], lines: 1, cursors: [] })).state);

  assert.deepEqual(states, ["older", "silent", "absent", "absent"]);
  assert.deepEqual(asked, [3]);
});
