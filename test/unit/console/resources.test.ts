// The parts of the resource views that need no browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { BOX_WIDTH, COLUMN_GAP, layOut } from "../../../runtime/console/views/resources/graph-layout.ts";
import { resourceKey, settledNodesKey } from "../../../runtime/console/views/resources/reload-key.ts";
import { filterRows, treeRows } from "../../../runtime/console/views/resources/tree.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { Activity, ResourceStatus } from "../../../runtime/model/status/schema.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { runs } from "../../runs.ts";

const EMPTY = clusterStatus(parseXml('<cib epoch="1" num_updates="0" admin_epoch="0"><configuration/><status/></cib>'));

function resource(id: string, members: ResourceStatus[] = [], activity: Partial<Activity> = {}): ResourceStatus {
  const flags = { disabled: false, managed: true, maintenance: false, orphan: false, failed: false };
  const activities = [{ node: "n1", role: "Started" as const, failed: false, blocked: false, ...activity }];
  return { id, kind: members.length > 0 ? "group" : "primitive", ...flags, activities, members };
}

test("a filter keeps the group around a match", () => {
  const rows = treeRows([resource("g", [resource("a"), resource("b")]), resource("c")]);
  const kept = filterRows(rows, (row) => row.resource.id === "b");
  assert.deepEqual(
    kept.map((row) => row.resource.id),
    ["g", "b"],
  );
});

test("a resource is read again for its own state and for the configuration, not for other updates", () => {
  const group = (activity: Partial<Activity> = {}) => resource("g", [resource("a", [], activity)]);
  const failed = (id: string) => ({ ...EMPTY, failures: [{ resource: id, node: "n1", count: 1 }] });
  const key = resourceKey(EMPTY, group());
  assert.equal(resourceKey({ ...failed("other"), version: { ...EMPTY.version, numUpdates: 9 } }, group()), key);
  assert.equal(resourceKey(EMPTY, group({ figures: { lagBytes: 7 } })), key);
  assert.notEqual(resourceKey(EMPTY, group({ node: "n2" })), key);
  assert.notEqual(resourceKey(failed("a:1"), group()), key);
  assert.notEqual(resourceKey({ ...EMPTY, version: { ...EMPTY.version, epoch: 2 } }, group()), key);
  assert.equal(
    settledNodesKey({ ...EMPTY, transition: { number: 1, actions: 2, confirmed: 0, reason: "" } }),
    undefined,
  );
});

test("in any graph, cycles included, nothing overlaps and each link has a lane in every column that it crosses", () => {
  const heights = fc.array(fc.integer({ min: 20, max: 200 }), { minLength: 1, maxLength: 10 });
  const pairs = fc.array(fc.tuple(fc.nat(9), fc.nat(9)), { maxLength: 25 });
  const property = fc.property(heights, pairs, (sizes, ends) => {
    const boxes = sizes.map((height, at) => ({ id: `${at}`, height }));
    const links = ends.map(([from, to]) => ({ from: `${from % sizes.length}`, to: `${to % sizes.length}` }));
    const { corners, routes, width, height } = layOut(boxes, links);
    const corner = (id: string) => corners.get(id) ?? assert.fail(id);
    assert.equal(routes.length, links.filter(({ from, to }) => from !== to).length);
    for (const { link, reversed, lanes } of routes) {
      const [left, right] = reversed ? [link.to, link.from] : [link.from, link.to];
      const xs = [corner(left), ...lanes, corner(right)].map(({ x }) => x);
      assert.deepEqual(
        xs,
        xs.map((_, at) => corner(left).x + at * (BOX_WIDTH + COLUMN_GAP)),
      );
    }
    const lanes = routes.flatMap((route) => route.lanes).map((point) => ({ ...point, height: 1 }));
    const all = [...boxes.map((box) => ({ ...corner(box.id), height: box.height })), ...lanes];
    for (const one of all) {
      assert.ok(one.x >= 0 && one.x + BOX_WIDTH <= width && one.y >= 0 && one.y + one.height <= height);
      assert.deepEqual(
        all.filter(({ x, y }) => x === one.x && y >= one.y && y < one.y + one.height),
        [one],
      );
    }
  });
  fc.assert(property, { seed: 34, numRuns: runs(300) });
});
