// Tests the limit on the number of resources, which falls as the number of nodes grows.
//
// `overCapacity(next, previous, nodes)` gives the reason why a change is refused, if it is.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { aboveMeasuredSize, capacityProblems, isLarge, overCapacity } from "../../../runtime/model/capacity.ts";

/** A CIB with a group of `count` resources, and `remotes` remote nodes. */
function cib(count: number, constraints = "", remotes = 0) {
  const primitives = Array.from({ length: count }, (_, at) => `<primitive id="r${at}" class="lsb" type="x"/>`);
  const connections = Array.from(
    { length: remotes },
    (_, at) => `<primitive id="remote${at}" class="ocf" provider="pacemaker" type="remote"/>`,
  );
  const resources = `<resources><group id="g">${primitives.join("")}</group>${connections.join("")}</resources>`;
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

test("remote nodes have histories too, except of each other's connections", () => {
  assert.equal(overCapacity(cib(50, "", 1_000), cib(0), 3), undefined);
  assert.match(overCapacity(cib(100, "", 1_000), cib(0), 3) ?? "", /1100 resources.* 1003 nodes.*resource-discovery/);
});

test("remote nodes make a cluster large", () => {
  assert.deepEqual([isLarge(cib(10, "", 10)), isLarge(cib(10, "", 50))], [false, true]);
});
