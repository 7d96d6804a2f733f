// A table of which instances of a clone or bundle keep their nodes, and where the others go.
//
// The clone or bundle is c, its primitive is a, and the nodes are n1 to n3. `on("n2", "n3")` says that a:0 runs on n2
// and a:1 on n3. Clusters are written in the notation of test/golden/scheduler/cib-text.ts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

/**
 * The placement of c, as INSTANCE=NODE, where "-" is stopped. The instances are in the order in which they were
 * decided, which matters for score listings and advisory colocations.
 */
function placed(lines: readonly string[]): string {
  const text = ["property stonith-enabled=false; nodes n1 n2 n3", ...lines].join(";").replaceAll(";", "\n");
  const { assignments, sequence } = place(readCluster(cibFromLines(text), { nowEpochSeconds: 2_000_000, md5Hex }));
  return sequence
    .filter(({ service }) => service.definition.id === "c")
    .map(({ id, index }) => `${id}=${assignments[index]?.node?.name ?? "-"}`)
    .join(" ");
}

const clone = (size: number, meta = "") => `primitive a; clone c of a clone-max=${size} ${meta}`;
const unique = (size: number, perNode: number, meta = "") =>
  clone(size, `globally-unique=true clone-node-max=${perNode} ${meta}`);
const on = (...nodes: string[]) => nodes.map((node, index) => `ran a:${index} start ${node} 0`).join(";");
const failed = (id: string, node: string) => `ran ${id} monitor ${node} 1 10`;
const prefers = (node: string, score: number | string) => `location c on ${node} ${score}`;

const STICKY = "resource-stickiness=100";
const LOOSE = "resource-stickiness=0";
const PROMOTABLE = "promotable=true";
const GROUPS = "primitive a; primitive b; group g of a b; clone c of g clone-max=2";
const BUNDLE = "bundle c image=web replicas=2";
const DB_ON_N2 = "primitive db; location db on n2 500";

const CASES: readonly (readonly [description: string, cib: string[], placement: string])[] = [
  ["nothing runs", [clone(4)], "a:0=n1 a:1=n2 a:2=n3 a:3=-"],
  ["all are settled", [clone(2), on("n2", "n3")], "a:0=n2 a:1=n3"],
  ["a tie without stickiness", [clone(1, LOOSE), on("n3")], "a:0=n3"],
  ["a tie on the busiest node", [DB_ON_N2, clone(1, LOOSE), on("n2")], "a:0=n2"],
  ["a stopped instance has the lower number", [unique(2, 1), "ran a:1 start n1 0"], "a:1=n1 a:0=n2"],
  ["a better node, and no other instance", [clone(1), on("n1"), prefers("n3", 50)], "a:0=n3"],
  ["stickiness outweighs a better node", [clone(1, STICKY), on("n1"), prefers("n3", 50)], "a:0=n1"],
  ["a better node, and a stopped instance", [clone(2), on("n1"), prefers("n3", 50)], "a:0=n1 a:1=n3"],
  ["a better node, and two running instances", [clone(2), on("n1", "n2"), prefers("n3", 50)], "a:0=n1 a:1=n3"],
  ["two better nodes for two instances", [clone(2), on("n1"), prefers("n2", 40), prefers("n3", 50)], "a:0=n3 a:1=n2"],
  [
    "two better nodes for three instances",
    [clone(3), on("n1"), prefers("n2", 40), prefers("n3", 50)],
    "a:0=n1 a:1=n3 a:2=n2",
  ],
  ["a better node has room for all", [unique(2, 2), on("n1"), prefers("n3", 50)], "a:0=n3 a:1=n3"],
  ["a better node has room for all but one", [unique(3, 2), on("n1"), prefers("n3", 50)], "a:0=n1 a:1=n3 a:2=n3"],
  [
    "the other instance cannot use the better node",
    [unique(2, 1), on("n1"), prefers("n3", 50), "score fail-count-a:1#start_0 n3 INFINITY"],
    "a:0=n1 a:1=n2",
  ],
  ["crowded without stickiness", [unique(3, 3, LOOSE), on("n3", "n3", "n3")], "a:0=n3 a:1=n1 a:2=n2"],
  ["crowded with stickiness", [unique(3, 3, STICKY), on("n3", "n3", "n3")], "a:0=n3 a:1=n3 a:2=n3"],
  [
    "four instances on two of three nodes",
    [unique(4, 4, LOOSE), on("n1", "n1", "n2", "n2")],
    "a:0=n1 a:2=n2 a:1=n3 a:3=n2",
  ],
  [
    "the third node is in standby",
    [unique(4, 4, LOOSE), on("n1", "n1", "n2", "n2"), "node n3 standby"],
    "a:0=n1 a:1=n1 a:2=n2 a:3=n2",
  ],
  [
    "the third node is banned",
    [unique(4, 4, LOOSE), on("n1", "n1", "n2", "n2"), prefers("n3", "-INFINITY")],
    "a:0=n1 a:1=n1 a:2=n2 a:3=n2",
  ],
  [
    "clone-node-max was lowered",
    [unique(6, 1, STICKY), on("n1", "n1", "n2")],
    "a:0=n1 a:2=n2 a:1=n3 a:3=- a:4=- a:5=-",
  ],
  ["clone-max was lowered", [clone(2), on("n1", "n2", "n3"), prefers("n3", 50)], "a:0=n1 a:2=n3 a:1=-"],
  ["clone-max=0", [clone(0), on("n1")], "a:0=-"],
  ["disabled", [clone(2, "target-role=Stopped"), on("n1", "n2")], "a:0=- a:1=-"],
  [
    "unmanaged on a banned node",
    [clone(2, "is-managed=false"), on("n1", "n2"), prefers("n1", "-INFINITY")],
    "a:1=n2 a:0=n1",
  ],
  [
    "unmanaged on a banned node, and a stopped one",
    [clone(2, "is-managed=false"), on("n1"), prefers("n1", "-INFINITY")],
    "a:1=- a:0=n1",
  ],
  ["unmanaged beyond clone-max", [clone(1, "is-managed=false"), on("n1", "n2"), prefers("n2", 5)], "a:0=n1 a:1=n2"],
  ["its node is in standby", [clone(3), on("n1", "n2"), "node n1 standby"], "a:1=n2 a:0=n3 a:2=-"],
  ["its node is banned", [clone(3), on("n1", "n2"), prefers("n1", "-INFINITY")], "a:1=n2 a:2=n3 a:0=-"],
  [
    "a negative score below its stickiness",
    [clone(3, STICKY), on("n1", "n2"), prefers("n1", -5)],
    "a:1=n2 a:0=n3 a:2=-",
  ],
  ["no node is available", [clone(2), on("n1"), "node n1 standby; node n2 standby; node n3 standby"], "a:0=- a:1=-"],
  ["one has failed", [clone(2), on("n2", "n3"), failed("a:0", "n2")], "a:1=n3 a:0=n2"],
  [
    "one has failed, and another node is better",
    [clone(2), on("n1"), failed("a:0", "n1"), prefers("n3", 50)],
    "a:0=n1 a:1=n3",
  ],
  [
    "failed and healthy compete for a node",
    [clone(2), on("n1", "n2"), failed("a:0", "n1"), "node n1 standby; node n2 standby"],
    "a:1=n3 a:0=-",
  ],
  [
    "the failed one comes from the better node",
    [clone(2), on("n1", "n2"), failed("a:1", "n2"), prefers("n2", 5), "node n1 standby; node n2 standby"],
    "a:1=n3 a:0=-",
  ],
  [
    "one has failed, and a better node is in standby",
    [clone(2), on("n1", "n2"), failed("a:1", "n2"), prefers("n1", 5), "node n1 standby"],
    "a:1=n2 a:0=n3",
  ],
  ["one runs twice", [unique(3, 1), on("n1", "n3"), "ran a:0 start n2 0"], "a:1=n3 a:0=n1 a:2=n2"],
  [
    "one runs twice and has failed, one is in standby",
    [unique(3, 1), on("n1", "n3"), "ran a:0 start n2 0", failed("a:0", "n1"), "node n3 standby"],
    "a:1=n1 a:0=n2 a:2=-",
  ],
  ["the one on the worse node moves", [clone(2), on("n1", "n2"), prefers("n2", 5), prefers("n3", 50)], "a:1=n2 a:0=n3"],
  ["a dependent prefers a node", [clone(2), on("n1", "n2"), DB_ON_N2, "colocate db with c INFINITY"], "a:1=n2 a:0=n1"],
  ["a primary prefers a node", [clone(2), on("n1", "n2"), DB_ON_N2, "colocate c with db 10"], "a:1=n2 a:0=n1"],
  [
    "a location against a primary",
    [clone(2), on("n1", "n2"), DB_ON_N2, "colocate c with db 500000", prefers("n1", 1)],
    "a:0=n1 a:1=n2",
  ],
  [
    "two primaries disagree",
    [
      clone(2),
      on("n1", "n2"),
      DB_ON_N2,
      "primitive ca; location ca on n1 100; colocate c with ca 500000; colocate c with db 500000",
    ],
    "a:1=n2 a:0=n1",
  ],
  [
    "the one beside the primary has failed",
    [clone(2), on("n1", "n2"), DB_ON_N2, "colocate c with db INFINITY", failed("a:1", "n2")],
    "a:0=- a:1=n2",
  ],
  ["a mandatory primary is elsewhere", [clone(2), on("n1"), DB_ON_N2, "colocate c with db INFINITY"], "a:0=n2 a:1=-"],
  [
    "a promotion score against a location",
    [clone(2, PROMOTABLE), on("n1", "n2"), "score master-a n2 5", prefers("n1", 10), prefers("n3", 50)],
    "a:0=n1 a:1=n3",
  ],
  [
    "a stopped one has a promotion score",
    [unique(2, 1, PROMOTABLE), on("n1"), "score master-a:1 n2 5; node n1 standby"],
    "a:1=n2 a:0=n3",
  ],
  [
    "a stopped one has a promotion score on an occupied node",
    [unique(2, 1, PROMOTABLE), on("n1"), "score master-a:1 n1 5"],
    "a:0=n1 a:1=n2",
  ],
  [
    "one on a banned node has a promotion score elsewhere",
    [unique(2, 1, PROMOTABLE), on("n1"), "ran a:0 monitor n2 7; score master-a:0 n2 5", prefers("n1", "-INFINITY")],
    "a:1=n2 a:0=n3",
  ],
  [
    "a promotion score among instances that stay",
    [clone(2, PROMOTABLE), on("n1", "n2"), "score master-a n2 5", prefers("n1", 1)],
    "a:1=n2 a:0=n1",
  ],
  [
    "its node lacks capacity",
    [
      "property placement-strategy=utilization; primitive a utilization cpu=1; clone c of a clone-max=2",
      "node n2 utilization cpu=1; node n3 utilization cpu=1",
      on("n1", "n2"),
    ],
    "a:1=n2 a:0=n3",
  ],
  [
    "only the second member of a group runs",
    [GROUPS, "ran b start n3 0", prefers("n1", 50)],
    "a:0=n3 b:0=n3 a:1=n1 b:1=n1",
  ],
  [
    "the second member of a group has failed",
    [GROUPS, on("n1", "n2"), "ran b start n1 0; ran b start n2 0", failed("b", "n1")],
    "a:1=n2 b:1=n2 a:0=n1 b:0=n1",
  ],
  ["a container runs", [BUNDLE, "ran c-docker-1 start n1 0"], "c-docker-1=n1 c-docker-0=n2"],
  [
    "a container has failed",
    [BUNDLE, "ran c-docker-1 start n3 0", failed("c-docker-1", "n3")],
    "c-docker-1=n3 c-docker-0=n1",
  ],
  [
    "only a replica's address runs",
    [`${BUNDLE} network ip-range-start=192.0.2.1`, "ran c-ip-192.0.2.2 start n3 0"],
    "c-docker-0=n1 c-docker-1=n2 c-ip-192.0.2.1=n1 c-ip-192.0.2.2=n2",
  ],
  [
    "a replica's address has failed elsewhere",
    [`${BUNDLE} network ip-range-start=192.0.2.1`, "ran c-docker-1 start n3 0", failed("c-ip-192.0.2.2", "n2")],
    "c-docker-1=n3 c-docker-0=n1 c-ip-192.0.2.1=n1 c-ip-192.0.2.2=n3",
  ],
];

for (const [description, cib, placement] of CASES) {
  test(`instances: ${description}`, () => assert.equal(placed(cib), placement));
}
