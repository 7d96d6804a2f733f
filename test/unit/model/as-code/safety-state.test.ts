// Tests that the export of a configuration leaves out the cluster's own records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { describeConfiguration } from "../../../../runtime/model/as-code/describe.ts";

test("an exported configuration has the attributes of a node, but not the cluster's records of it", () => {
  const cib = parseXml(
    `<cib><configuration><nodes><node id="1" uname="n1"><instance_attributes id="a"><nvpair id="r" name="rack" value="left"/><nvpair id="c" name="systole-cut-off" value="4"/></instance_attributes></node></nodes></configuration></cib>`,
  );
  assert.deepEqual(describeConfiguration(cib, () => ({ timeouts: {} })).nodes, {
    n1: { attributes: { rack: "left" } },
  });
});
