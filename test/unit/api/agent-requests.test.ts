// Routing of actions and veto requests to members.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type AgentRequestDeps, handleAgentRequest } from "../../../runtime/api/agent-requests.ts";
import { API } from "../../../runtime/protocol/control/schema.ts";

test("only a member gets the request, and a timeout is not consent", async () => {
  const requested: number[] = [];
  const members = [{ id: 1 }];
  const call = async (node: number) => void requested.push(node);
  const parts: AgentRequestDeps = {
    host: { standing: { view: { members } }, emit: () => {}, rpc: { call } },
    config: { nodes: [1, 2, 3].map((id) => ({ id, name: `n${id}` })) },
  };
  const codes = [];
  for (const node of ["n1", "n3"]) {
    const request = { node, who: "ann", resource: "db", call: { verb: "veto" }, timeoutMs: 1 } as const;
    const outcome = await handleAgentRequest(parts, request);
    codes.push(outcome.outcome === "refused" && outcome.code);
  }
  assert.deepEqual([codes, requested], [["timeout", "not-member"], [1]]);
  assert.equal(API["agent-request"].access.role, "change");
});
