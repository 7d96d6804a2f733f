// Routing of actions and veto requests to members.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ROLES } from "../../../runtime/api/access.ts";
import { type AgentRequestDeps, handleAgentRequest } from "../../../runtime/api/agent-requests.ts";

test("only a member of this release gets the request, and a timeout is not consent", async () => {
  const requested: number[] = [];
  const members = [5, 4].map((featureLevel, at) => ({ id: at + 1, featureLevel }));
  const call = async (node: number) => void requested.push(node);
  const parts: AgentRequestDeps = {
    host: { standing: { view: { members } }, emit: () => {}, rpc: { call } },
    config: { nodes: [1, 2, 3].map((id) => ({ id, name: `n${id}` })) },
  };
  const codes = [];
  for (const node of ["n1", "n2", "n3"]) {
    const request = { node, who: "ann", resource: "db", call: { verb: "veto" }, timeoutMs: 1 } as const;
    const outcome = await handleAgentRequest(parts, request);
    codes.push(outcome.outcome === "refused" && outcome.code);
  }
  assert.deepEqual([codes, requested], [["timeout", "node-too-old", "not-member"], [1]]);
  assert.equal(ROLES["agent-request"], "change");
});

test("a member that knows only the veto of a switchover is not asked about a stop", async () => {
  const requested: number[] = [];
  const members = [6, 5].map((featureLevel, at) => ({ id: at + 1, featureLevel }));
  const parts: AgentRequestDeps = {
    host: {
      standing: { view: { members } },
      emit: () => {},
      rpc: { call: async (node: number) => void requested.push(node) },
    },
    config: { nodes: [1, 2].map((id) => ({ id, name: `n${id}` })) },
  };
  const ask = (node: string) =>
    handleAgentRequest(parts, {
      node,
      who: "ann",
      resource: "db",
      call: { verb: "veto-stop", nodes: ["n3"] },
      timeoutMs: 1,
    });

  await ask("n1");
  const outcome = await ask("n2");
  assert.deepEqual([outcome.outcome === "refused" && outcome.code, requested], ["node-too-old", [1]]);
});
