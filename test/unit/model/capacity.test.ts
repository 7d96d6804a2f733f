import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/compat/xml.ts";
import { overCapacity } from "../../../runtime/model/capacity.ts";

function cib(count: number, constraints = "") {
  const primitives = Array.from({ length: count }, (_, at) => `<primitive id="r${at}" class="lsb" type="x"/>`);
  const resources = `<resources><group id="g">${primitives.join("")}</group></resources>`;
  return parseXml(`<cib><configuration>${resources}<constraints>${constraints}</constraints></configuration></cib>`);
}

test("the more nodes, the fewer resources fit", () => {
  for (const [nodes, fitting, tooMany] of [
    [3, 10_000, 10_001],
    [16, 2_500, 2_900],
    [64, 700, 750],
  ] as const) {
    assert.equal(overCapacity(cib(fitting), cib(0), nodes), undefined);
    assert.match(overCapacity(cib(tooMany), cib(0), nodes) ?? "", new RegExp(`${tooMany} resources.* ${nodes} nodes`));
  }
});

test("a cluster over its capacity can still be changed", () => {
  assert.equal(overCapacity(cib(900), cib(900), 64), undefined);
});

test("resources that are not probed everywhere use less capacity", () => {
  const location = `<rsc_location id="l" rsc="g" node="n1" score="1" resource-discovery="exclusive"/>`;
  assert.equal(overCapacity(cib(900, location), cib(0), 64), undefined);
});
