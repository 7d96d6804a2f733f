// The time of a node's loss, as agents see it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NodeLosses } from "../../../../runtime/model/status/losses.ts";

test("only an offline node that did not leave on purpose has a time of loss", () => {
  const losses = new NodeLosses();
  const lostAtMs = (online: boolean) => losses.annotate({ name: "n2", online }).lostAtMs;
  assert.equal(lostAtMs(false), undefined);
  losses.note({ code: "departed", node: "n2", severity: "warning", epochMs: 1_000 });
  losses.note({ code: "fence-begins", node: "n2", severity: "warning", epochMs: 2_000 });
  assert.deepEqual([lostAtMs(false), lostAtMs(true)], [1_000, undefined]);
  losses.note({ code: "departed", node: "n2", severity: "info", epochMs: 3_000 });
  assert.equal(lostAtMs(false), undefined);
});
