// A change warns if it sends a service to a node where it may not start.

import assert from "node:assert/strict";
import { test } from "node:test";
import { unreadyTargets } from "../../../runtime/client/change/unready-targets.ts";
import { editNodeState, withTransientAttribute } from "../../../runtime/formats/simulate/status-edit.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { addConstraint } from "../../../runtime/model/edits/constraint-add.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { location, observedSnapshot, service, settledCluster } from "../advice/forecast/fixtures.ts";
import { file, withFiles } from "../advice/standbys/fixtures.ts";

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
