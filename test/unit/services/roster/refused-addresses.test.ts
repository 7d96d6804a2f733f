// A node whose transport refuses the new addresses stays on the former ones, where nobody may look for it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import { RETRY_MS, RosterService } from "../../../../runtime/services/roster/roster.ts";

const list = (...ids: number[]) =>
  ids.map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));

test("refused addresses are ordered again until the host takes them, and reported once", () => {
  const nodes = list(1, 2);
  const quorum = () => assert.fail("only a coordinator with quorum asks for that");
  const config = { self: 1, nodes, runId: "r", quorum, workingCib: () => undefined, isFencing: () => false };
  const service = new RosterService(config, emptyCib());
  const files = {
    type: "roster",
    report: "files",
    files: { nodes, quorum: { mode: "majority", acceptLoss: false }, key: "000000000000" },
    takesPeers: true,
  } as const;
  const orders = (effects) => effects.filter(({ order }) => order === "use-nodes");
  service.step(files, 0);

  const announcement = { era: 0, version: 2, nodes: list(1, 2, 3) };
  const first = orders(service.step({ type: "roster", report: "announcement", announcement }, 0));
  assert.equal(first.length, 1);

  const codes = [0, RETRY_MS].flatMap((nowMs) => {
    const effects = service.step({ ...files, order: "use-nodes", problem: "The port is in use." }, nowMs);
    // The answer to another order says nothing about the addresses.
    service.step({ ...files, order: "key" }, nowMs);

    assert.equal(service.deadlineMs(), nowMs + RETRY_MS);
    assert.deepEqual(orders(service.step({ type: "tick" }, nowMs + RETRY_MS)), first);
    return effects.flatMap((effect) => (effect.type === "event" ? effect.event.code : []));
  });
  assert.deepEqual(codes, ["files-unwritten"]);

  service.step({ ...files, order: "use-nodes" }, 2 * RETRY_MS);
  assert.equal(service.deadlineMs(), undefined);
});
