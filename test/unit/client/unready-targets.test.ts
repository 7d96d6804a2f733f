// A change warns if it sends a service to a node where it may not start.

import assert from "node:assert/strict";
import { test } from "node:test";
import { unreadyTargets } from "../../../runtime/client/change/unready-targets.ts";
import { editNodeState, withTransientAttribute } from "../../../runtime/formats/simulate/status-edit.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { standbyEdits } from "../../../runtime/model/edits/cluster.ts";
import { addConstraint } from "../../../runtime/model/edits/constraint-add.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { location, observedSnapshot, service, settledCluster } from "../advice/forecast/fixtures.ts";
import { file, withFiles, withUnready } from "../advice/standbys/fixtures.ts";

test("only a move to the node without the file is warned of", async () => {
  const constraints = location("db", "n1", 100) + location("db", "n2", 50);
  const { cib } = observedSnapshot(settledCluster({ resources: service("db"), constraints })).report;
  const complete = { entries: [file("/etc/main")] };
  const lacking = { entries: [file("/etc/main", { state: "missing" })] };
  const before = withFiles(cib, { n1: complete, n2: lacking, n3: complete });

  const warningsOf = async (constraint: string) => {
    const edited = applyEdits(before, orThrow(addConstraint(before, [constraint])).edits);
    assert.ok(edited.ok);
    return (await unreadyTargets({ before, after: edited.cib })).map(({ message }) => message);
  };
  assert.match((await warningsOf("db avoids n1 INFINITY")).join(), /n2.*\/etc\/main/);
  assert.deepEqual(await warningsOf("db prefers n3 INFINITY"), []);
});

test("a move to a node that has lost its shared disk is warned of", async () => {
  const constraints = location("db", "n1", 100) + location("db", "n3", "-INFINITY");
  const { cib } = settledCluster({ resources: service("db"), constraints }).node(1).machine;
  const before = editNodeState(cib, "n2", (state) => withTransientAttribute(state, "systole-unfenceable", "disk"));

  const edited = applyEdits(before, orThrow(addConstraint(before, ["db avoids n1 INFINITY"])).edits);
  const [danger] = await unreadyTargets({ before, after: edited.cib });
  assert.deepEqual([danger.code, danger.subject], ["start-doubtful", "n2"]);
});

for (const [name, unready, scoreOfN3, codes] of [
  ["another node can start it", ["n2"], 0, ["preflight"]],
  ["no node can start it", ["n2", "n3"], 0, ["preflight", "not-running"]],
  ["the node that could start it is banned", ["n2"], "-INFINITY", ["preflight", "not-running"]],
] as const)
  test(`a standby says whether the service will be down: ${name}`, async () => {
    const constraints = location("db", "n1", 100) + location("db", "n2", 50) + location("db", "n3", scoreOfN3);
    const { cib } = settledCluster({ resources: service("db"), constraints }).node(1).machine;
    const before = withUnready(cib, unready);

    const edited = applyEdits(before, orThrow(standbyEdits(before, "n1")).edits);
    assert.ok(edited.ok);
    const problems = await unreadyTargets({ before, after: edited.cib });
    assert.deepEqual(
      problems.map(({ code }) => code),
      codes,
    );
  });
