// Tests which members are asked for the output of services.

import assert from "node:assert/strict";
import { test } from "node:test";
import { collectOutput } from "../../../../runtime/node/rpc/output.ts";

test("an absent node is not asked, and a silent one is told apart from it", async () => {
  const asked: number[] = [];
  const rpc = { members: [1, 3], call: async (id: number): Promise<undefined> => void asked.push(id) };
  const nodes = [1, 2, 3, 4].map((id) => ({ id, name: `n${id}` }));

  const states = [];
  for (const node of ["n3", "n4", "n5"])
    states.push((await collectOutput(rpc, nodes, { node, resources: ["web"], lines: 1, cursors: [] })).state);

  assert.deepEqual(states, ["silent", "absent", "absent"]);
  assert.deepEqual(asked, [3]);
});
