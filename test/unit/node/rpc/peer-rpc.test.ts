// A node of the first release drops questions that it does not know.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PeerQuestions } from "../../../../runtime/node/rpc/peer-rpc.ts";

test("a peer that is too old is neither asked nor waited for", async () => {
  const questions = new PeerQuestions<string>((peer) => peer === 2);
  const ask = (peer: number) => questions.ask(peer, 60_000, (request) => questions.answered(peer, request, "asked"));
  assert.deepEqual(await Promise.all([ask(2), ask(3)]), [undefined, "asked"]);
});
