// The request to start idle agents always ends, and goes only to a member.

import assert from "node:assert/strict";
import { test } from "node:test";
import { wakeAgents } from "../../../../runtime/node/rpc/wake.ts";

const member = { id: 2, incarnation: 1, featureLevel: 8, primaryNumber: 1, seniority: 1 };
const view = { id: { number: 1, proposer: 2 }, members: [member], departures: [] };

test("a node that has left is not asked, and a silent one is given up", async (t) => {
  const call = t.mock.fn(() => new Promise<undefined>(() => undefined));
  await wakeAgents({ call }, { node: 3 }, view);
  assert.equal(call.mock.callCount(), 0);

  assert.deepEqual(await wakeAgents({ call }, { node: 2 }, view), { type: "agents-woken", node: 2 });
  assert.equal(call.mock.callCount(), 1);
});
