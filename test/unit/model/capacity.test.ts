import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/compat/xml.ts";
import { aboveMeasuredSize, capacityProblems, overCapacity } from "../../../runtime/model/capacity.ts";

function cib(count: number, constraints = "") {
  const primitives = Array.from({ length: count }, (_, at) => `<primitive id="r${at}" class="lsb" type="x"/>`);
  const resources = `<resources><group id="g">${primitives.join("")}</group></resources>`;
  return parseXml(`<cib><configuration>${resources}<constraints>${constraints}</constraints></configuration></cib>`);
}

test("the more nodes, the fewer resources fit", () => {
  for (const [nodes, fitting, tooMany] of [
    [3, 20_000, 20_001],
    [16, 5_400, 5_800],
    [64, 1_400, 1_500],
  ] as const) {
    assert.equal(overCapacity(cib(fitting), cib(0), nodes), undefined);
    assert.match(overCapacity(cib(tooMany), cib(0), nodes) ?? "", new RegExp(`${tooMany} resources.* ${nodes} nodes`));
  }
});

test("above the measured size, a file and a change that adds resources get a warning", () => {
  assert.deepEqual(capacityProblems(cib(10_000)), []);
  assert.deepEqual(
    capacityProblems(cib(10_001)).map(({ severity, code }) => [severity, code]),
    [["warning", "too-large"]],
  );
  assert.match(aboveMeasuredSize(cib(10_001), cib(10_000)) ?? "", /^10001 resources/);
  assert.equal(aboveMeasuredSize(cib(10_001), cib(10_002)), undefined);
});

test("a cluster over its capacity can still be changed", () => {
  assert.equal(overCapacity(cib(1_800), cib(1_800), 64), undefined);
});

test("resources that are not probed everywhere use less capacity", () => {
  const location = `<rsc_location id="l" rsc="g" node="n1" score="1" resource-discovery="exclusive"/>`;
  assert.equal(overCapacity(cib(1_800, location), cib(0), 64), undefined);
});
