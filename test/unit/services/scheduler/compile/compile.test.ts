// Tests the lowering of sets, patterns and tickets to relations.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts. Braces enclose a resource set.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import type { Cluster, Event } from "../../../../../runtime/services/scheduler/compile/cluster.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const BASE = ["nodes n1 n2", "primitive power stonith:fence_dummy", "primitive a", "primitive b", "primitive c"];

function compiled(...lines: string[]): Cluster {
  return readCluster(cibFromLines([...BASE, ...lines].join("\n")), { nowEpochSeconds: 1000, md5Hex });
}

test("within a colocation set members follow the previous one, and a set follows the next", () => {
  const { colocations } = compiled("colocate { a b } { c } INFINITY");
  assert.deepEqual(
    colocations.map(({ dependent, primary }) => `${dependent.id} with ${primary.id}`),
    ["b with a", "a with c"],
  );
});

test("one start of a set with require-all=false suffices, but every stop is ordered", () => {
  const named = ({ verb, subject }: Event): string => `${verb} ${subject.id}`;
  const { orderings } = compiled("order { a b sequential=false require-all=false } then { c }");
  assert.deepEqual(
    orderings.map(({ first, then }) => `${first.map(named).join(" or ")}, then ${named(then)}`),
    ["start a or start b, then start c", "stop c, then stop a", "stop c, then stop b"],
  );
});

test("the groups of a pattern fill in the score-attribute, and a node without it gets no score", () => {
  const { locations } = compiled("score likes-a n2 7", "location /^(a)$/ when #uname defined likes-%1");
  assert.deepEqual(
    locations.flatMap(({ subject, scores }) => [...scores].map(([node, score]) => [subject.id, node.name, score])),
    [["a", "n2", 7]],
  );
});

test("a revoked ticket fences or freezes, and a ticket in standby does neither", () => {
  const lose = (state: string, policy: string): Cluster =>
    compiled("ran a start n1 0", `ticket site ${state}`, `needs a ticket site loss-policy=${policy}`);
  const frozen = ({ instances }: Cluster) => instances.find(({ id }) => id === "a")?.frozen;

  assert.equal(lose("revoked", "fence").distrusted.size, 1);
  assert.equal(lose("standby", "fence").distrusted.size, 0);
  assert.equal(frozen(lose("revoked", "freeze")), "ticket");
  assert.equal(frozen(lose("standby", "freeze")), undefined);
});

test("a constraint that names an unknown resource is ignored as a whole", () => {
  const { orderings, problems } = compiled("order { a b } then { nothing }");
  assert.deepEqual(orderings, []);
  assert.deepEqual(
    problems.map(({ code }) => code),
    ["constraint-ignored"],
  );
});
