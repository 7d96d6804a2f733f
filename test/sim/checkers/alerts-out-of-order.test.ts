// Tests the checker of alert order and redelivery.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AlertCall, AlertOutcome } from "../../../runtime/services/calls.ts";
import type { Alert } from "../../../sdk/mod.ts";
import type { NodeFacts } from "../observations.ts";
import { AlertsOutOfOrder } from "./alerts-out-of-order.ts";

const NODE: NodeFacts = { id: 1, name: "n1", power: "on", life: undefined, state: () => "stopped", active: () => [] };
const DONE: AlertOutcome = { outcome: "done" };
const ERROR: AlertOutcome = { outcome: "error", reason: "as it was to" };

function call(sequence: number, sink = "boss"): AlertCall {
  const facts = { deliveryId: `a-${sequence}`, sequence, epochMs: 0, timestamp: "", sender: "n1", text: "n2 is here" };
  const alert: Alert = { ...facts, kind: "node", node: "n2", nodeId: 2, state: "member", primary: true };
  const to = { id: sink, path: "systole:webhook", parameters: {} };
  return { id: sequence, verb: "deliver", sink: to, alert, timeoutMs: 1_000 };
}

/**
 * Returns the first violation in these deliveries. Each is a call, its outcome, and the calls that were under way when
 * it began.
 */
function violationOf(...deliveries: readonly (readonly [AlertCall, AlertOutcome, AlertCall[]?])[]): string | undefined {
  const checker = new AlertsOutOfOrder();
  const by = { node: NODE, incarnation: 1 };
  for (const [each, outcome, others = []] of deliveries) {
    const wrong = checker.see({ seen: "alert-call", ...by, call: each, others });
    if (wrong !== undefined) return wrong;
    checker.see({ seen: "alert-answer", ...by, call: each, outcome });
  }
  return undefined;
}

test("a failed alert is retried before later ones, independently for each recipient", () => {
  assert.equal(violationOf([call(1), ERROR], [call(1), DONE], [call(3), DONE], [call(1, "other"), DONE]), undefined);
});

test("a repeated delivery, an earlier alert and concurrent deliveries are violations", () => {
  assert.equal(violationOf([call(1), DONE], [call(1), DONE]), "n1 tells boss again of alert 1, which it has taken");
  assert.equal(violationOf([call(2), ERROR], [call(1), DONE]), "n1 tells boss of alert 1 after 2");
  assert.equal(
    violationOf([call(1), DONE], [call(2), DONE, [call(1)]]),
    "n1 tells boss something while it is being told something",
  );
});
