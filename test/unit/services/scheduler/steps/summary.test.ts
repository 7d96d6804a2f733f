// Tests the members of the transition summary that programs read: the kind of each action, its nodes, and whether it
// interrupts a service.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const UNFENCED = ["nodes n1 n2", "property stonith-enabled=false"];
const RUNNING = ["ran web start n1 0", "ran web monitor n2 7"];
const WEB = ["primitive web", ...RUNNING];
const BAN = '<rsc_location id="ban" rsc="web" node="n1" score="-INFINITY"/>';
const STOPPED = ["primitive web target-role=Stopped", ...RUNNING];
const POWER = "primitive power stonith:fence_ipmilan";

/** The CIB, and the kind, the nodes and `interrupts` of each action on `web` or on a node. */
const SITUATIONS: Record<string, [lines: string[], expected: [string, string[], boolean][]]> = {
  "a start": [[...UNFENCED, "primitive web"], [["start", ["n1"], false]]],
  "a stop": [[...UNFENCED, ...STOPPED], [["stop", ["n1"], true]]],
  "a stop of two copies": [
    [...UNFENCED, "primitive web target-role=Stopped", "ran web start n1 0", "ran web start n2 0"],
    [
      ["stop", ["n1"], true],
      ["stop", ["n2"], true],
    ],
  ],
  "a blocked stop": [["cib have-quorum=0", "node n1 unclean", "node n2", POWER, ...STOPPED], [["stop", ["n1"], false]]],
  "a move": [[...UNFENCED, ...WEB, BAN], [["move", ["n1", "n2"], true]]],
  "a live migration": [
    [...UNFENCED, "primitive web allow-migrate=true", ...RUNNING, BAN],
    [["migrate", ["n1", "n2"], false]],
  ],
  "a recovery": [[...UNFENCED, ...WEB, "ran web monitor n1 1 10"], [["recover", ["n1"], true]]],
  "a fence": [["node n1 unclean", "nodes n2 n3", POWER], [["fence", ["n1"], true]]],
  "an unfencing": [["nodes n1", "primitive disk stonith:fence_scsi provides=unfencing"], [["unfence", ["n1"], false]]],
};

for (const [name, [lines, expected]] of Object.entries(SITUATIONS))
  test(`the summary of ${name}`, () => {
    const { summary } = schedule(cibFromLines(lines.join("\n")), { nowEpochSeconds: 2_000_000, md5Hex });
    const actions = summary.filter(({ subject }) => ["web", "n1"].includes(subject));

    assert.deepEqual(
      actions.map(({ kind, nodes, interrupts }) => [kind, nodes, interrupts]),
      expected,
    );
  });
