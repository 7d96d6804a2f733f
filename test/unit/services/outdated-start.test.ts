// A restart for changed parameters survives a plan that is made again between the demote and the stop.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { recordResult } from "../../../runtime/services/executor/history.ts";

const digest = ({ parameters }: { readonly parameters: object }) => md5Hex(JSON.stringify(parameters));

/**
 * Records these operations of db, each with its value of the parameter `size`. Returns the entries of the history as
 * [operation, call id, digest of the parameters].
 */
function historyAfter(...steps: (readonly [action: string, size: string])[]) {
  const resource = { id: "db", class: "ocf", provider: "systole", type: "stateful" };
  const history = steps.reduce<Element | undefined>((previous, [action, size], at) => {
    const transitionKey = `${at}:1:0:uuid`;
    const operation = {
      resource,
      action,
      intervalMs: 0,
      parameters: { size },
      meta: {},
      transitionKey,
      operationKey: "",
      timeoutMs: 0,
      startDelayMs: 0,
    };
    const times = { startedEpochMs: 0, execTimeMs: 0, queueTimeMs: 0 };
    return recordResult(
      previous,
      { operation, status: "done", rc: 0, reason: "", callId: at + 1, node: 1, incarnation: 1, ...times },
      "n1",
      digest,
    );
  }, undefined);
  return history?.children.map(({ attributes }) => [
    attributes["operation"],
    attributes["call-id"],
    attributes["op-digest"],
  ]);
}

test("a demote keeps the parameters that the resource runs with, until it is stopped", () => {
  const [before, after] = ["1", "2"].map((size) => digest({ parameters: { size } }));
  assert.deepEqual(historyAfter(["promote", "1"], ["demote", "1"]), [["demote", "2", before]]);
  assert.deepEqual(historyAfter(["promote", "1"], ["demote", "2"]), [
    ["demote", "2", after],
    ["start", "1", before],
  ]);
  assert.deepEqual(historyAfter(["promote", "1"], ["demote", "2"], ["stop", "2"]), [["stop", "3", after]]);
});
