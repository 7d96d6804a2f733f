// Concurrent changes of agents are committed in batches, and each caller still gets its own outcome.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { AgentChanges } from "../../../runtime/api/agent-changes.ts";
import { agentAuthor, isByAgent } from "../../../runtime/kernel/cib/authors.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../../runtime/kernel/cib/version.ts";
import type { ChangeOutcome, ChangeRequest } from "../../../runtime/kernel/messages.ts";
import { configSection } from "../../../runtime/model/cib/sections.ts";
import { type EditResult, plan } from "../../../runtime/model/edits/plan.ts";

type Edit = (cib: Element) => EditResult;

const countOf = (cib: Element): number => Number(configSection(cib, "nodes")?.attributes["count"] ?? 0);
const setting = (attributes: Record<string, string>) =>
  plan([{ edit: "set", path: [{ name: "configuration" }, { name: "nodes" }], attributes }], "set");
const increment: Edit = (cib) => setting({ count: `${countOf(cib) + 1}` });
const named = (name: string) => () => setting({ [name]: "1" });

/**
 * Commits all edits at once. `decide` may give a request another outcome than its commit. `failed` has the indexes of
 * the edits whose callers got an error.
 */
async function commitAll(edits: readonly Edit[], decide?: (request: ChangeRequest) => ChangeOutcome | undefined) {
  const requests: ChangeRequest[] = [];
  const host = {
    cib: emptyCib(),
    async change(request: ChangeRequest): Promise<ChangeOutcome> {
      requests.push(request);
      await nextTurn();
      const outcome = decide?.(request);
      if (outcome !== undefined) return outcome;

      const edited = applyEdits(host.cib, request.edits);
      assert.ok(edited.ok);
      host.cib = edited.cib;
      return { outcome: "done", version: { adminEpoch: 0, epoch: requests.length, numUpdates: 0 } };
    },
  };
  const changes = new AgentChanges(host);

  const results = await Promise.allSettled(edits.map((edit) => changes.commit(agentAuthor("db", "n1"), edit)));
  return { cib: host.cib, requests, failed: results.flatMap(({ status }, at) => (status === "rejected" ? at : [])) };
}

test("500 increments at once take a few changes, and all count", async () => {
  const { cib, requests, failed } = await commitAll(Array.from({ length: 500 }, () => increment));

  assert.deepEqual([countOf(cib), failed], [500, []]);
  assert.ok(requests.length < 10 && requests.every(isByAgent));
});

test("a change that throws or is refused fails alone", async () => {
  const edits = [named("a"), named("b"), named("bad"), () => assert.fail(), named("c")];
  const isBad = (request: ChangeRequest) => JSON.stringify(request.edits).includes("bad");

  const { cib, failed } = await commitAll(edits, (request) =>
    isBad(request) ? { outcome: "refused", code: "bad-edit", reason: "" } : undefined,
  );

  assert.deepEqual(failed, [2, 3]);
  assert.deepEqual(configSection(cib, "nodes")?.attributes, { a: "1", b: "1", c: "1" });
});

test("a batch whose outcome is unknown is not repeated, and acknowledged to nobody", async () => {
  const edits = [increment, increment, () => plan([], "as it is")];

  const { requests, failed } = await commitAll(edits, () => ({ outcome: "unknown", reason: "" }));

  // The first edit is sent at once, and the other two form the next batch.
  assert.deepEqual([requests.length, failed], [2, [0, 1, 2]]);
});

test("a change of the status is not batched", async () => {
  const status = () => plan([{ edit: "set", path: [{ name: "status" }], attributes: { a: "1" } }], "status");

  const { requests } = await commitAll([increment, increment, status, increment]);

  assert.deepEqual(
    requests.map(({ edits }) => edits.length),
    [1, 2, 1],
  );
});
