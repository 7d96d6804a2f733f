// Tests the advice about a shutdown lock, and its end when the node cannot return.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reportOn } from "../../../runtime/client/explain.ts";
import { moveEdits } from "../../../runtime/model/edits/move.ts";
import { EPOCH_MS } from "../services/cluster.ts";
import { prefers } from "./configuration.ts";
import { Running } from "./running.ts";

const RELEASE = "systole resource cleanup web --node n2";

/** A cluster in which n2 has shut down, and web is locked to it. */
function locked(): Running {
  const cluster = Running.settled({ properties: { "shutdown-lock": "true" }, constraints: prefers("web", "n2") });
  assert.deepEqual(cluster.stop(2).where("web"), []);
  return cluster;
}

test("A move of a locked service names the command that releases it, before and after", () => {
  const cluster = locked();
  const move = moveEdits(cluster.cib, "web", { to: "n1" });
  assert.ok(JSON.stringify(move).includes(RELEASE));

  const [instance] = reportOn(cluster.change(() => move).cib, EPOCH_MS / 1000, {
    resource: "web",
    node: "n1",
  }).instances;
  const commands = instance?.nodes[0]?.changes[0]?.change?.parts.map(({ command }) => command);
  assert.deepEqual(commands, [RELEASE]);
});

const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));

for (const command of ["replace", "remove"] as const) {
  test(`The lock ends with "member ${command}" of its node`, () => {
    const cluster = locked();
    const files = { nodes: NODES, quorum: { mode: "majority", acceptLoss: false } as const, key: "000000000000" };
    for (const id of [1, 3]) cluster.input(id, { type: "roster", report: "files", files, takesPeers: true });
    assert.deepEqual(cluster.pass().where("web"), []);

    const request = { id: command, request: "roster", who: "test", command: { command, node: "n2" } } as const;
    cluster.input(1, { type: "request", request });
    assert.equal(cluster.pass().answers.get(command)?.outcome, "done", JSON.stringify(cluster.answers.get(command)));
    assert.equal(cluster.where("web").length, 1);
  });
}
