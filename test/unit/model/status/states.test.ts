// Tests the one word with which the status sums up the state of a resource or a node.
//
// `statusWith` (statuses.ts) builds the status of three healthy nodes, with the given changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { replicationOf } from "../../../../runtime/model/status/replication.ts";
import type { ClusterStatus } from "../../../../runtime/model/status/schema.ts";
import { statesOf } from "../../../../runtime/model/status/states.ts";
import { NO_QUORUM, nodes, on, parent, primitive, QUORATE, statusWith } from "./statuses.ts";

const web = (...args: Parameters<typeof primitive> extends [string, ...infer Rest] ? Rest : never) => ({
  resources: [primitive("web", ...args)],
});

test("a resource is good only while the cluster observes it running", () => {
  const cases: [Partial<ClusterStatus>, string][] = [
    [{}, "running"],
    [{ maintenance: true }, "maintenance"],
    [{ nodes: nodes({ n1: { maintenance: true } }) }, "maintenance"],
    [web([on("n1")], { maintenance: true }), "maintenance"],
    [web([on("n1")], { managed: false }), "unmanaged"],
    [web([on("n1", { unclean: true })]), "unclean"],
    [web([on("n1", { unclean: true, leftRunning: true })]), "left running"],
    [web([on("n1", { failed: true })]), "failed"],
    [web([on("n1", { failed: true, blocked: true })]), "blocked"],
    [web([on("n1", { degraded: "" })]), "degraded"],
    [web([on("n1", { pending: "starting" })]), "starting"],
    [web([on("n1")], { orphan: true }), "orphan"],
    [{ quorum: NO_QUORUM }, "no quorum"],
    [{ quorum: { ...QUORATE, established: false } }, "unknown"],
    [{ nodes: nodes({ n1: { state: "pending" } }) }, "unknown"],
    [web([on("n1", { role: "Unpromoted" })], { keptUnpromoted: true }), "running"],
    [web(), "stopped"],
    [web([], { disabled: true }), "disabled"],
    [web([], { unprobedOn: "n2" }), "unknown"],
    [{ ...web(), quorum: NO_QUORUM }, "unknown"],
  ];
  for (const [changes, word] of cases) {
    const { resources, legend } = statesOf(statusWith(changes));
    assert.equal(resources["web"], word, JSON.stringify(changes));
    assert.equal(legend.resources[resources["web"] ?? "unknown"].tone === "good", word === "running");
  }
});

test("a group or clone has the most urgent state of its parts", () => {
  const resources = [
    parent("half", "group", primitive("a", [on("n1")]), primitive("b")),
    { ...parent("off", "group", primitive("c")), disabled: true },
    parent("all", "clone", primitive("d", [on("n1"), on("n2", { unclean: true })])),
    parent("headless", "promotable", primitive("e", [on("n1", { role: "Unpromoted" })])),
  ];
  const states = statesOf(statusWith({ resources }));
  const words = resources.map(({ id }) => states.resources[id]);
  assert.deepEqual(words, ["partly running", "disabled", "unclean", "no primary"]);
  assert.deepEqual(states.instances, { d: ["running", "unclean"], e: ["replica"] });
});

test("a node is good only while it may run resources", () => {
  const words = (changes: Partial<ClusterStatus>) => Object.values(statesOf(statusWith(changes)).nodes);
  const mixed = nodes({ n2: { standby: true }, n3: { state: "unclean" } });
  assert.deepEqual(words({ nodes: mixed }), ["online", "standby", "unclean"]);
  assert.deepEqual(words({ nodes: mixed, maintenance: true }), ["maintenance", "maintenance", "unclean"]);
  assert.deepEqual(words({ nodes: mixed, quorum: NO_QUORUM }), ["no quorum", "no quorum", "unclean"]);
});

test("replication lists the primary first, and no lag that a monitor does not renew", () => {
  const replica = on("n1", { role: "Unpromoted", detail: "streaming", figures: { lagBytes: 1_536 } });
  const resources = [parent("dbs", "promotable", primitive("db", [replica, on("n2", { role: "Promoted" })]))];
  const instances = (status: ClusterStatus) => replicationOf(status, statesOf(status))[0]?.instances;
  assert.deepEqual(instances(statusWith({ resources })), [
    { node: "n2", index: 1, isPrimary: true },
    { node: "n1", index: 0, isPrimary: false, report: "streaming, lag 1.5 KiB" },
  ]);
  assert.deepEqual(instances(statusWith({ resources, maintenance: true }))?.[1], {
    node: "n1",
    index: 0,
    isPrimary: false,
  });
});
