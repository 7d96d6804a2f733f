// Tables of which colocation prevails when a resource cannot satisfy them all.
//
// Each case has a resource "hub" with several colocations. Clusters are written in the notation of
// test/golden/scheduler/cib-text.ts, with ";" between lines.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { bondsOf } from "../../../../../runtime/services/scheduler/place/bonds.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

function clusterOf(text: string) {
  const cib = cibFromLines(`property stonith-enabled=false; nodes n1 n2; ${text}`.replaceAll(";", "\n"));
  return readCluster(cib, { nowEpochSeconds: 2_000_000, md5Hex });
}

function nodeOfHub(text: string): string | undefined {
  const cluster = clusterOf(`primitive hub; ${text}`);
  return place(cluster).assignments[cluster.instances.findIndex(({ id }) => id === "hub")]?.node?.name;
}

const primitive = (id: string, meta = "") => `primitive ${id} ${meta}`;
const group = (id: string, meta = "") => `primitive in-${id}; group ${id} of in-${id} ${meta}`;
const clone = (id: string, meta = "") => `primitive in-${id}; clone ${id} of in-${id} clone-max=1 ${meta}`;
const promotable = (id: string) => clone(id, "promotable=true");
const bundle = (id: string) => `bundle ${id} image=web replicas=1`;

/** Two resources on different nodes are both colocated with hub. The colocation with `winner` prevails. */
const CONTESTS: readonly (readonly [description: string, resources: string[], winner: string, loser: string])[] = [
  ["the lower id", [primitive("b"), primitive("a")], "a", "b"],
  ["ids are text", [primitive("a9"), primitive("a10")], "a10", "a9"],
  ["upper case before lower case", [primitive("a"), primitive("B")], "B", "a"],
  ["the higher priority", [primitive("a", "priority=-1"), primitive("b")], "b", "a"],
  ["priority over kind", [bundle("a"), primitive("b", "priority=1")], "b", "a"],
  ["a group over a primitive", [primitive("a"), group("b")], "b", "a"],
  ["a clone over a group", [group("a"), clone("b")], "b", "a"],
  ["a promotable clone over a plain one", [clone("a"), promotable("b")], "b", "a"],
  ["a bundle over a promotable clone", [promotable("a"), bundle("b")], "b", "a"],
  ["a named member is a primitive with its id", [group("a"), primitive("b")], "b", "in-a"],
  ["a named member inherits its priority", [group("a", "priority=1"), primitive("b")], "in-a", "b"],
  ["a group lacks its member's priority", [group("a"), "primitive m priority=1; group b of m"], "a", "b"],
];

for (const [description, resources, winner, loser] of CONTESTS) {
  test(`conflicting colocations: ${description}`, () => {
    for (const [home, away] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ]) {
      // The winner can run only on `home`, and the loser only on `away`. If both need hub, it goes to the winner.
      const apart = `${resources.join(";")}; location ${winner} on ${away} -INFINITY; location ${loser} on ${home} -INFINITY`;
      assert.equal(
        nodeOfHub(`${apart}; colocate ${loser} with hub INFINITY; colocate ${winner} with hub INFINITY`),
        home,
      );
      // Both repel hub, which avoids the winner although the loser's score is stronger.
      assert.equal(nodeOfHub(`${apart}; colocate hub with ${loser} -200; colocate hub with ${winner} -100`), away);
    }
  });
}

const IN_GROUP = "primitive k; primitive hub; primitive m; group g of k hub m";
const both = (id: string, score: number) => `colocate hub with ${id} ${score}; colocate ${id} with hub ${score}`;

/** The colocations of "hub" by their scores, most important first. That within a group is "group". */
const ORDERS: readonly (readonly [description: string, cib: string[], asDependent: string, asPrimary: string])[] = [
  [
    "the same resource thrice",
    ["primitive hub; primitive a", both("a", 2), both("a", 3), both("a", 1)],
    "2 3 1",
    "2 3 1",
  ],
  [
    "neighbours in a group",
    [IN_GROUP, "primitive a; primitive l; primitive z", both("z", 3), both("l", 2), both("a", 1)],
    "1 group 2 3",
    "1 2 group 3",
  ],
  [
    "a promotable bundle",
    [
      "primitive hub; primitive db",
      bundle("a"),
      "bundle b of db image=db promoted-max=1 network control-port=3121",
      both("b", 2),
      both("a", 1),
    ],
    "1 2",
    "1 2",
  ],
];

for (const [description, cib, asDependent, asPrimary] of ORDERS) {
  test(`the order of colocations: ${description}`, () => {
    const cluster = clusterOf(cib.join(";"));
    const hub = cluster.instances.find(({ id }) => id === "hub") ?? assert.fail("no hub");
    const { byDependent, byPrimary } = bondsOf(cluster);
    const orders = [byDependent, byPrimary].map((bonds) =>
      bonds
        .get(hub)
        ?.map(({ why, score }) => (why.kind === "colocation" ? score : why.kind))
        .join(" "),
    );

    assert.equal(orders[0], asDependent);
    assert.equal(orders[1], asPrimary);
  });
}
