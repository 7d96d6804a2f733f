// The status that a simulation leaves is planned again, and needs no further change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "../../../../runtime/formats/simulate/report.ts";
import { type Element, withAttributes, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { ownerOf } from "../../../../runtime/services/remote/node-state.ts";
import { readCluster } from "../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../golden/scheduler/cib-text.ts";
import { withMarks } from "../../../golden/scheduler/marks.ts";

const OPTIONS = { clockEpochSeconds: 2_000_000, md5Hex, plan: true, run: true, quiet: true };
const FENCED = "primitive device stonith:fence_dummy; ran device start n2 0";
const REMOTE = "primitive far ocf:pacemaker:remote; node far remote; ran far start n1 0";
const GUEST = "primitive vm meta remote-node=far; node far remote; ran far start n1 0";
const APP = "primitive app; location app on far 100; ran app start far 0";

const SCENARIOS = {
  "the migration of a connection": `node n1 standby; ${FENCED}; ${REMOTE}; ${APP}`,
  "the fence of a remote node": `nodes n1; ${FENCED}; ${REMOTE}; ${APP}; ran far monitor n1 1 30`,
  "the fence of a guest": `node n1 unclean; ${FENCED}; ${GUEST}; ${APP}; ran vm start n1 0; location vm on n2 -INFINITY`,
  "the takeover of a guest": `node n1 unclean; ${FENCED}; ${GUEST}; ${APP}; ran vm start n2 0`,
  "a change of parameters": `${FENCED}; primitive app; ran app start n2 0 0 id=app_last_0 op-force-restart=a op-restart-digest=old`,
  unfencing: "primitive device stonith:fence_scsi meta provides=unfencing; primitive app",
};

/** Builds a CIB from the lines of `cibFromLines`. The members get numeric ids, as in Systole. */
function cibOf(text: string): Element {
  const numbered = (part: Element): Element => {
    const id = /^n(\d)$/.exec(part.attributes["id"] ?? "")?.[1];
    return withChildren(id === undefined ? part : withAttributes(part, { id }), part.children.map(numbered));
  };
  return numbered(cibFromLines(`nodes n2; ${text}`.replaceAll("; ", "\n")));
}

for (const [name, text] of Object.entries(SCENARIOS)) {
  test(`a simulated cluster is at rest after ${name}, with or without Systole's marks`, () => {
    for (const cib of [cibOf(text), withMarks(cibOf(text))]) {
      const { schedule, after } = simulate(cib, OPTIONS);
      assert.notDeepEqual(schedule?.summary, []);
      const next = simulate(after, OPTIONS).schedule?.summary;
      // Ignore moves to the remote node: a resource that prefers a fenced remote node returns when it reconnects.
      assert.deepEqual(
        next?.filter(({ verb, detail }) => verb !== "Move" || !detail.endsWith("far")),
        [],
      );
    }
  });
}

test("the target of a simulated migration owns the connection", () => {
  const cib = withMarks(cibOf(SCENARIOS["the migration of a connection"]));
  assert.deepEqual(
    [cib, simulate(cib, OPTIONS).after].map((status) => ownerOf(status, "far")?.member),
    [1, 2],
  );
});

test("no takeover is inferred for a status that is shown as recorded", () => {
  const cib = cibOf(SCENARIOS["the takeover of a guest"]);
  const presence = (asRecorded: boolean) =>
    readCluster(cib, { nowEpochSeconds: 1, md5Hex, asRecorded }).nodes.find(({ name }) => name === "far")?.presence;
  assert.deepEqual([true, false].map(presence), ["offline", "online"]);
});
