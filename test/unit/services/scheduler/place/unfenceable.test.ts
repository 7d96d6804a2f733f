// Tests that a node that cannot be fenced gets only what no other node can run, and keeps what it has.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts. Each has the nodes n1 to n3, and watchdog
// fencing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const OPTIONS = { nowEpochSeconds: 2_000_000, md5Hex };
const WATCHDOG = '<primitive id="dog" class="stonith" type="systole:watchdog"/>';

/** Marks the node as one that cannot be fenced. The node itself is still online. */
const lost = (node: string) => `score systole-unfenceable ${node} disk`;
const runs = (id: string, node: string) => `ran ${id} start ${node} 0`;
const only = (id: string, node: string) =>
  ["n1", "n2", "n3"].filter((other) => other !== node).map((other) => `location ${id} on ${other} -INFINITY`);

/**
 * The nodes of each primitive in `ids`. "n1+n2* n2": the first runs on n1 and, promoted, on n2, and the second on n2.
 */
function placed(ids: string, ...lines: readonly string[]): string {
  const cluster = readCluster(cibFromLines(["nodes n1 n2 n3", WATCHDOG, ...lines].join("\n")), OPTIONS);
  const { assignments } = place(cluster);

  const nodesOf = (id: string) =>
    assignments
      .filter((_, index) => cluster.instances[index]?.primitive.id === id)
      .flatMap(({ node, role }) => (node === undefined ? [] : `${node.name}${role === "Promoted" ? "*" : ""}`));
  return ids.replaceAll(/\w+/g, (id) => nodesOf(id).sort().join("+"));
}

const WEB = ["primitive web", "location web on n1 INFINITY", "location web on n2 50"];

test("a service neither starts on the node nor moves there, whatever it prefers", () => {
  assert.equal(placed("web", ...WEB, runs("web", "n2")), "n1");
  assert.equal(placed("web", ...WEB, runs("web", "n2"), lost("n1")), "n2");
  assert.equal(placed("web", ...WEB, lost("n1")), "n2");
  assert.equal(placed("web", ...WEB, lost("n1"), lost("n2")), "n3");
});

test("a service that runs there stays, until it fails", () => {
  assert.equal(placed("web", ...WEB, runs("web", "n1"), lost("n1")), "n1");
  assert.equal(placed("web", ...WEB, runs("web", "n1"), "ran web monitor n1 7 10", lost("n1")), "n2");
});

test("the node gets a service that no other node can run, and only that", () => {
  assert.equal(placed("db web", ...WEB, "primitive db", ...only("db", "n1"), lost("n1")), "n1 n2");

  const tied = ["primitive db", ...only("db", "n1"), "colocate web with db INFINITY"];
  assert.equal(placed("db web", ...WEB, ...tied, lost("n1")), "n1 n1");
});

test("the mark counts neither if every node has it, nor without watchdog fencing, nor for a fence device", () => {
  assert.equal(placed("web", ...WEB, runs("web", "n2"), ...["n1", "n2", "n3"].map(lost)), "n1");
  assert.equal(placed("web", ...WEB, lost("n1"), "property stonith-enabled=false"), "n1");
  assert.equal(placed("dog", "location dog on n1 100", lost("n1")), "n1");
});

test("a new or failed resource joins its group or its primary there, instead of moving them", () => {
  const running = ["primitive ip", "primitive web", runs("ip", "n1"), lost("n1")];
  const group = ["primitive ip", "primitive web", "group site of ip web", "location site on n1 100"];

  assert.equal(placed("ip web", ...group, lost("n1")), "n2 n2");
  assert.equal(placed("ip web", ...group, runs("ip", "n1"), lost("n1")), "n1 n1");
  assert.equal(placed("ip web", ...running, "location ip on n1 100", "colocate web with ip INFINITY"), "n1 n1");
});

test("a new service does not push a running one to the node", () => {
  const sizes = ["n1", "n2"].map((node) => `node ${node} utilization cpu=1`);
  const lines = ["property placement-strategy=utilization", ...sizes, "node n3 standby"];
  const services = ["primitive old utilization cpu=1", "primitive new priority=10 utilization cpu=1"];
  const preferences = ["location new on n1 10", "location old on n2 10", runs("old", "n2")];
  assert.equal(placed("old new", ...lines, ...services, ...preferences, lost("n1")), "n2 n1");
});

test("a clone uses the node only for an instance that has no other", () => {
  const clone = (size: number) => ["primitive web", `clone webs of web clone-max=${size}`, "location webs on n1 100"];
  assert.equal(placed("web", ...clone(2), lost("n1")), "n2+n3");
  assert.equal(placed("web", ...clone(3), lost("n1")), "n1+n2+n3");

  const follower = ["primitive ip", "location ip on n1 100", "location ip on n2 50", "colocate ip with webs INFINITY"];
  assert.equal(placed("web ip", ...clone(3), ...follower, lost("n1")), "n1+n2+n3 n2");
});

const CLONE = ["primitive db ocf:pacemaker:Stateful", "clone dbs of db promotable=true", "score master-db n1 100"];
const DATABASE = [...CLONE, "primitive ip", "colocate ip with dbs INFINITY with-rsc-role=Promoted", lost("n1")];
const CANDIDATE = "score master-db n2 10";

test("an instance there is promoted only if no other may be, and a primary there stays", () => {
  const replicas = ["n1", "n2", "n3"].map((node) => runs("db", node));
  assert.equal(placed("db", ...CLONE, lost("n1"), CANDIDATE), "n1+n2*+n3");
  assert.equal(placed("db ip", ...DATABASE, CANDIDATE), "n1+n2*+n3 n2");
  assert.equal(placed("db ip", ...DATABASE, ...replicas, CANDIDATE, "ran db promote n2 0"), "n1+n2*+n3 n2");
  assert.equal(placed("db ip", ...DATABASE, ...replicas), "n1*+n2+n3 n1");
  assert.equal(placed("db ip", ...DATABASE, ...replicas, CANDIDATE, "ran db promote n1 0"), "n1*+n2+n3 n1");
});

test("an address goes to the node rather than to one without a carrier", () => {
  const down = ["n2", "n3"].map((node) => `score systole-carrier-ip ${node} down`);
  assert.equal(placed("ip", "primitive ip follow-carrier=true", runs("ip", "n2"), ...down, lost("n1")), "n1");
});
