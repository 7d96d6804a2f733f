// Tests the edits that add and remove fencing levels.
//
// `after` (applied.ts) applies the edits that a command plans, and fails if they are refused or the result is invalid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { addLevelEdits, levelsOf, removeLevelEdits } from "../../../../runtime/model/edits/fence-level.ts";
import { after } from "./applied.ts";

const CIB = parseXml(`<cib epoch="3" num_updates="0" admin_epoch="0"><configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources><primitive id="bmc" class="stonith" type="systole:dummy"/><template id="pdu" class="stonith" type="systole:dummy"/><primitive id="rack" template="pdu"/></resources>
<constraints/><fencing-topology><fencing-level id="all" target-pattern="n.*" index="3" devices="rack"/></fencing-topology></configuration><status/></cib>`);

test("levels are added by node and number, and removed again", () => {
  const second = after(CIB, addLevelEdits(CIB, "N1", "02", ["rack", "bmc", "rack"]));
  const both = after(second, addLevelEdits(second, "n1", "1", ["bmc"]));
  const shown = levelsOf(both).map(({ target, level, devices }) => `${target} ${level} ${devices.join("+")}`);
  assert.deepEqual(shown, ["n1 1 bmc", "n1 2 rack+bmc", "nodes matching n.* 3 rack"]);
  const again = addLevelEdits(both, "n1", "1", ["bmc"]);
  assert.ok("edits" in again && again.edits.length === 0);
  assert.match(JSON.stringify(addLevelEdits(both, "n1", "1", ["rack"])), /has a level 1 already: bmc/);
  assert.equal(levelsOf(after(both, removeLevelEdits(both, "n1", "2"))).length, 2);
});
