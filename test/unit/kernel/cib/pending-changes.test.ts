// Tests a node's pending change requests: which responses end them, and with which outcome. The boolean argument of
// `markSent`, `resolve` and `sendAll` says whether the view is primary.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingChanges, sanitizeRequest } from "../../../../runtime/kernel/cib/pending-changes.ts";
import type { ChangeOutcome, ChangeRequest } from "../../../../runtime/kernel/messages.ts";

const REFUSED: ChangeOutcome = { outcome: "refused", code: "no-quorum", reason: "No." };

function request(id: string): ChangeRequest {
  return { id, edits: [], who: "w", why: "y" };
}

test("a request sent to a primary view is not refused by a non-primary one", () => {
  const clients = new PendingChanges(1000);
  clients.add(request("a"), 0);
  clients.markSent("a", true);
  assert.equal(clients.resolve("a", REFUSED, false), undefined);
  assert.deepEqual(
    clients.sendAll(false).map((open) => open.id),
    ["a"],
  );
  const [answer] = clients.expire(1000);
  assert.ok(answer?.type === "answer" && answer.outcome.outcome === "unknown");
  assert.deepEqual(clients.expire(5000), []);
});

test("a refusal is final from a primary view, or from another view if the request never reached a primary one", () => {
  const clients = new PendingChanges(1000);
  clients.add(request("a"), 0);
  clients.markSent("a", true);
  assert.ok(clients.resolve("a", REFUSED, true));
  clients.add(request("b"), 0);
  clients.markSent("b", false);
  assert.ok(clients.resolve("b", REFUSED, false));
});

test("ids and pending requests are bounded", () => {
  const clients = new PendingChanges(1000);
  for (const id of ["", "x".repeat(300), "\u0007"]) {
    const effect = sanitizeRequest(request(id));
    assert.ok(
      "type" in effect &&
        effect.type === "answer" &&
        effect.outcome.outcome === "refused" &&
        effect.outcome.code === "bad-id",
    );
  }
  for (let i = 0; i < 4096; i += 1) assert.equal(clients.add(request(`r${i}`), 0), undefined);
  const effect = clients.add(request("one more"), 0);
  assert.ok(effect?.type === "answer" && effect.outcome.outcome === "refused" && effect.outcome.code === "busy");
  assert.equal(clients.abortAll("Stopping.").length, 4096);
});

test("a request bound to one view is answered when the next view begins", () => {
  const clients = new PendingChanges(1000);
  clients.add(request("status"), 0, true);
  clients.add(request("later"), 0);
  clients.markSent("status", true);
  const effects = clients.viewChanged();
  assert.deepEqual(
    effects.map((effect) => (effect.type === "answer" ? [effect.requestId, effect.outcome.outcome] : [])),
    [["status", "unknown"]],
  );
  assert.deepEqual(
    clients.sendAll(true).map(({ id }) => id),
    ["later"],
  );
});
