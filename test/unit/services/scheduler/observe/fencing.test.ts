// Tests the message for a node that should be fenced and cannot be: the actual cause, and its remedy.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

function problemText(options: {
  readonly quorate: boolean;
  readonly fencing: boolean;
  readonly device: boolean;
}): string {
  const device = options.device ? `<primitive id="f" class="stonith" type="systole:dummy"/>` : "";
  const cib =
    parseXml(`<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="${options.quorate ? 1 : 0}">
<configuration><crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="${options.fencing}"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>${device}<primitive id="r" class="ocf" provider="systole" type="dummy"/></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
<node_state id="2" uname="n2" in_ccm="false" crmd="offline" join="down" expected="member"/></status></cib>`);
  const md5Hex = (text: string): string => createHash("md5").update(text).digest("hex");
  const { problems } = schedule(cib, { nowEpochSeconds: 1_000, md5Hex });
  return problems.find((problem) => problem.code === "unclean-not-fenced")?.text ?? "";
}

test("a node that cannot be fenced is reported with the cause and its remedy", () => {
  assert.match(
    problemText({ quorate: false, fencing: true, device: true }),
    /^Node "n2".*Only a partition with quorum may fence/,
  );
  assert.doesNotMatch(problemText({ quorate: false, fencing: true, device: true }), /confirm/);
  assert.match(
    problemText({ quorate: true, fencing: true, device: false }),
    /no fence device.*systole fence confirm n2/,
  );
  assert.equal(problemText({ quorate: true, fencing: true, device: true }), "");
});

test("a missing fence device is no problem until there is a resource", () => {
  const codesFor = (lines: string) =>
    schedule(cibFromLines(lines), { nowEpochSeconds: 2_000_000, md5Hex }).problems.map(({ code }) => code);

  assert.deepEqual([codesFor("nodes n1"), codesFor("nodes n1\nprimitive web")], [[], ["no-fence-device"]]);
});
