// Tests the index of long lists of children: it finds what a linear search finds, and keeps a change from reading the
// siblings. The first two tests are property tests on random lists.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { indexOfChild, MANY_CHILDREN, spliceChildren } from "../../../../runtime/kernel/cib/child-index.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { applyPatchset, makePatchset } from "../../../../runtime/kernel/cib/patchset.ts";
import { stepOf } from "../../../../runtime/kernel/cib/version.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { unexpectedChange } from "../../../../runtime/services/controller/planning/unexpected-changes.ts";

const IDS = [undefined, "0", "1", "40", "x", "y", "z"];
const STATUS = [{ name: "status" }];

const many = (length: number): readonly Element[] => Array.from({ length }, (_, at) => element("a", { id: `${at}` }));
const cibOf = (children: readonly Element[]) => element("cib", {}, [element("status", {}, children)]);
const child = fc
  .tuple(fc.constantFrom("a", "b"), fc.constantFrom(...IDS), fc.nat(3))
  .map(([name, id, value]) => element(name, { id, value: `${value}` }));

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const result = applyEdits(cib, edits);
  assert.ok(result.ok);
  return result.cib;
}

test("the index agrees with a linear search in every version of a list, however the versions branch", () => {
  const step = fc.tuple(
    fc.nat(),
    fc.array(fc.tuple(fc.nat(2), child), { maxLength: 1 }),
    fc.array(child, { maxLength: 2 }),
  );
  const holds = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), (steps) => {
    const versions = [many(MANY_CHILDREN - 1)];
    for (const [base, replaced, added] of steps) {
      versions.push(spliceChildren(versions[base % versions.length] ?? [], replaced, added));
      for (const list of versions)
        for (const id of IDS)
          for (const from of [0, 41]) {
            const wanted = list.findIndex((one, at) => at >= from && one.name === "a" && one.attributes["id"] === id);
            assert.equal(indexOfChild(list, "a", id, from), wanted);
          }
    }
  });
  fc.assert(holds, { seed: 1, numRuns: 200 });
});

test("patchsets between long lists lead to the same tree, both ways", () => {
  const edit = fc
    .tuple(child, fc.nat(3))
    .map(
      ([one, how]): CibEdit =>
        how > 0 ? { edit: "put", parent: STATUS, element: one } : { edit: "delete", path: [...STATUS, stepOf(one)] },
    );
  const holds = fc.property(fc.array(child, { maxLength: 3 }), fc.array(edit), (first, edits) => {
    const before = cibOf([...first, ...many(2 * MANY_CHILDREN)]);
    const after = edited(before, edits);
    assert.deepEqual(applyPatchset(before, makePatchset(before, after)), { ok: true, cib: after });
    assert.deepEqual(applyPatchset(after, makePatchset(after, before)), { ok: true, cib: before });
  });
  fc.assert(holds, { seed: 1, numRuns: 300 });
});

test("a change does not inspect the siblings of the elements that it touches", () => {
  let accesses = 0;
  const watched = {
    ...element("a"),
    get attributes() {
      accesses += 1;
      return { id: "watched" };
    },
  };
  let cib = cibOf(many(1_000).with(500, watched));
  for (let round = 0; round < 20; round += 1) {
    const put = (id: string): CibEdit => ({
      edit: "put",
      parent: STATUS,
      element: element("a", { id, round: `${round}` }),
    });
    const wanted = edited(cib, ["3", "900", `new-${round}`].map(put));
    const patched = applyPatchset(cib, makePatchset(cib, wanted));
    assert.ok(patched.ok);
    assert.equal(unexpectedChange(cib, patched.cib, wanted), undefined);
    cib = patched.cib;
  }
  assert.equal(accesses, 1);
});
