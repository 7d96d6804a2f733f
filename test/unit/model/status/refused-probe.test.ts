// A refused probe means "not running" to the scheduler, so the status must agree.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";

const probed = (rc: number) =>
  parseXml(`<cib have-quorum="1" dc-uuid="1"><configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource id="web" class="ocf" provider="systole" type="dummy"><lrm_rsc_op id="web_last_0" operation="monitor" interval="0" call-id="5"
 rc-code="${rc}" op-status="0" transition-key="1:1:7:0a0a0a0a-0000-0000-0000-000000000000"/></lrm_resource>
</lrm_resources></lrm></node_state></status></cib>`);

test("a probe with wrong parameters, or without its agent, is stopped; one that failed may run", () => {
  const stateOf = (rc: number): readonly unknown[] => {
    const { resources, nodes } = clusterStatus(probed(rc));
    return [resources[0]?.activities, nodes[0]?.running];
  };
  // The exit code 2 is "invalid parameters", 5 "not installed", 7 "not running", and 1 a generic error.
  assert.deepEqual(stateOf(2), stateOf(7));
  assert.deepEqual(stateOf(5), stateOf(7));
  assert.notDeepEqual(stateOf(1), stateOf(7));
});
