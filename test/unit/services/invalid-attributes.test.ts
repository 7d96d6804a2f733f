// Tests transient attributes with characters that no CIB can hold: an operator's are refused, a program's are
// sanitized.

import assert from "node:assert/strict";
import { test } from "node:test";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { Cluster } from "./cluster.ts";

const COLOURED = "\u001b[31mred\u0007";

test("an operator's value is refused with a reason, and a program's arrives sanitized on every node", () => {
  const cluster = new Cluster(3, "<crm_config/><nodes/><resources/><constraints/>");
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000);
  const asked = {
    request: "attribute",
    node: "n1",
    name: "colour",
    value: COLOURED,
    dampeningMs: 0,
    who: "op",
  } as const;
  cluster.input(2, { type: "request", request: { id: "a1", ...asked } });
  cluster.input(3, { type: "attribute", name: "colour", value: COLOURED });
  cluster.run(1000);
  assert.deepEqual(cluster.answers.get("a1"), {
    outcome: "refused",
    code: "bad-value",
    reason: "The value of colour has a character that a CIB cannot hold (U+001B, at position 1). Remove it.",
  });
  for (const id of [1, 2, 3]) {
    const { cib } = cluster.node(id).machine;
    assert.equal(transientAttribute(cib, "3", "colour"), "red\ufffd");
    assert.equal(transientAttribute(cib, "1", "colour"), undefined);
  }
});
