// `simulate` and `explain` read times without a zone as local time, as crm_simulate does.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systole } from "../fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-zone-"));
const file = join(directory, "cib.xml");
const zone = process.env["TZ"];
after(() => {
  rmSync(directory, { recursive: true, force: true });
  if (zone === undefined) delete process.env["TZ"];
  else process.env["TZ"] = zone;
});

// 2024-06-13 00:00:00 UTC is 09:00 in Tokyo.
writeFileSync(
  file,
  `<cib validate-with="pacemaker-3.9" execution-date="1718236800" have-quorum="1"><configuration>
  <crm_config><cluster_property_set id="p"><nvpair id="p-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
  <nodes><node id="1" uname="n1"/></nodes>
  <resources><primitive id="a" class="ocf" provider="systole" type="dummy"/></resources>
  <constraints><rsc_location id="l" rsc="a"><rule id="r" score="100">
    <date_expression id="d" operation="date_spec"><date_spec id="s" hours="9-17"/></date_expression></rule></rsc_location></constraints>
  </configuration><status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>`,
);

async function run(timeZone: string, ...words: readonly string[]): Promise<string> {
  process.env["TZ"] = timeZone;
  return (await systole(words)).out;
}

test("office hours are in local time", async () => {
  const simulate = ["simulate", "-x", file, "-R", "-s"];
  assert.match(await run("Asia/Tokyo", ...simulate), /a allocation score on n1: 100/);
  assert.match(await run("UTC", ...simulate), /a allocation score on n1: 0/);
  const later = [...simulate, "--set-datetime", "2024-06-13 10:00:00"];
  assert.match(await run("America/New_York", ...later), /a allocation score on n1: 100/);
  const explain = ["explain", file, "--resource", "a", "--json"];
  assert.notEqual(await run("Asia/Tokyo", ...explain), await run("UTC", ...explain));
});
