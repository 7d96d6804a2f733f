// Whole plans around remote and guest nodes: their fences, and the order of operations and connections.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts. The remote node, and its connection, are
// called "far". Probes are left out.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { remoteKeyName, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../golden/scheduler/cib-text.ts";

interface Call {
  /** The member that passes the operation on to a remote or guest node. */
  readonly router: string | undefined;
  /** All that it waits for, directly or not. */
  readonly awaits: ReadonlySet<string>;
}

function without(parent: Element, primitiveId: string): Element {
  const kept = parent.children.filter(
    ({ name, attributes }) => name !== "primitive" || attributes["id"] !== primitiveId,
  );
  return { ...parent, children: kept.map((child) => without(child, primitiveId)) };
}

function planOf(...lines: readonly string[]): ReadonlyMap<string, Call> {
  return planOfCib(cibFromLines(lines.join("\n")));
}

/** The real operations by "OPERATION RESOURCE NODE". */
function planOfCib(cib: Element): ReadonlyMap<string, Call> {
  const { graph } = schedule(cib, { nowEpochSeconds: 2_000_000, md5Hex, skipProbes: true });
  const calls = new Map<string, Call>();
  const byId = new Map(graph.synapses.map((synapse) => [synapse.action.id, synapse]));
  const nameOf = (id: number) => {
    const action = byId.get(id)?.action;
    if (action === undefined || action.kind === "pseudo") return [];
    return [[action.operation, action.primitive?.id.replace(/:\d+$/, ""), action.node].filter(Boolean).join(" ")];
  };

  for (const { action, inputs } of graph.synapses) {
    const reached = new Set(inputs);
    for (const id of reached) for (const input of byId.get(id)?.inputs ?? []) reached.add(input);
    for (const name of nameOf(action.id))
      calls.set(name, { router: action.routerNode, awaits: new Set([...reached].flatMap(nameOf)) });
  }
  return calls;
}

const FENCED = ["primitive device stonith:fence_dummy", "ran device start n1 0"];
const UNFENCED = "property stonith-enabled=false";
const REMOTE = ["primitive far ocf:pacemaker:remote", "node far remote"];
const DATABASE = [
  "primitive db ocf:pacemaker:Stateful op monitor interval=11s role=Unpromoted",
  "clone dbs of db promotable=true notify=true",
];
const UNPROMOTED_ON_FAR = [
  "score master-db far 10",
  "ran db start far 0",
  "ran db monitor far 0 11 with CRM_meta_timeout=20000",
];

test("a remote node that was fenced is fenced again only if it has run resources since", () => {
  const lines = ["nodes n1", ...FENCED, ...REMOTE, "state far node_fenced=5", "primitive app"];
  const cutOff = ["location far on n1 -INFINITY", "ran far start n1 0", "ran far stop n1 0"];
  assert.ok(!planOf(...lines, ...cutOff).has("stonith far"));
  assert.ok(
    planOf(...lines, ...cutOff, "ran app start far 0")
      .get("start app n1")
      ?.awaits.has("stonith far"),
  );
});

test("a remote node whose connection is disabled is fenced only for resources that the cluster manages", () => {
  const connection = ["primitive far ocf:pacemaker:remote meta target-role=Stopped", "node far remote"];
  const lines = ["nodes n1", ...FENCED, ...connection, "ran far start n1 0", "ran far stop n1 0"];
  const isFenced = (meta: string) =>
    planOf(...lines, `primitive app meta ${meta}`, "ran app start far 0").has("stonith far");
  assert.deepEqual(["is-managed=true", "is-managed=false", "maintenance=true"].map(isFenced), [true, false, false]);
});

test("a guest's resources are stopped while its member awaits a fence, which does not wait for them", () => {
  const plan = planOf(
    "nodes n1 n2",
    ...FENCED,
    "primitive stuck",
    "primitive httpd",
    "bundle web of httpd image=shop replicas=1 network control-port=9999",
    ...["web-docker-0", "web-0", "stuck"].map((resource) => `ran ${resource} start n2 0`),
    "ran stuck stop n2 1",
    "node web-0 remote",
    "ran httpd start web-0 0",
  );

  assert.equal(plan.get("stop httpd web-0")?.router, "n2");
  assert.equal(plan.get("stonith n2")?.awaits.size, 0);
  assert.ok(plan.get("start web-docker-0 n1")?.awaits.has("stonith n2"));
});

test("a migration to a remote node ends before its connection migrates", () => {
  const plan = planOf(
    "node n1 standby",
    "nodes n2",
    UNFENCED,
    ...REMOTE,
    "primitive vm meta allow-migrate=true",
    "location vm on far 100",
    "ran far start n1 0",
    "ran vm start n1 0",
  );

  assert.equal(plan.get("migrate_from vm far")?.router, "n1");
  assert.ok(plan.get("migrate_to far n1")?.awaits.has("migrate_from vm far"));
});

test("the monitor that precedes a promotion is cancelled over the new connection", () => {
  const lines = ["node n1 standby", "nodes n2", UNFENCED, ...REMOTE, ...DATABASE, "ran far start n1 0"];
  const cancel = planOf(...lines, ...UNPROMOTED_ON_FAR).get("cancel db far");
  assert.equal(cancel?.router, "n2");
  assert.ok(cancel?.awaits.has("migrate_from far n2"));
});

test("a notification is routed to the node that has the connection by then", () => {
  const lines = ["node n1 standby", "nodes n2", UNFENCED, ...REMOTE, ...DATABASE, "ran far start n1 0"];
  const plan = planOf(...lines, "location dbs on n2 -INFINITY", "ran db start n1 0", "ran db start far 0");
  assert.equal(plan.get("notify db far")?.router, "n2");
  assert.ok(plan.get("notify db far")?.awaits.has("migrate_from far n2"));
});

test("a copy that runs on while its node is reconnected is notified", () => {
  const lines = ["nodes n1", UNFENCED, ...REMOTE, ...DATABASE, "ran far start n1 0", "ran far monitor n1 1 30"];
  const plan = planOf(...lines, ...UNPROMOTED_ON_FAR);
  assert.ok(plan.get("notify db far")?.awaits.has("start far n1"));
});

test("a resource of a lost node counts as stopped when the remote node that takes it is reachable", () => {
  const lines = ["nodes n1", "node n2 unclean", ...FENCED, ...REMOTE, ...DATABASE, "location dbs on n1 10"];
  const plan = planOf(...lines, "ran far start n2 0", "ran db start n2 0", "ran db start n1 0", "score master-db n1 5");
  assert.ok(plan.get("promote db n1")?.awaits.has("start far n1"));
});

test("nothing migrates from a remote node that has been removed", () => {
  const history = ["ran far start n1 0", "ran vm start far 0"];
  const lines = ["nodes n1", UNFENCED, ...REMOTE, "primitive vm meta allow-migrate=true", ...history];
  const plan = planOfCib(without(cibFromLines(lines.join("\n")), "far"));
  assert.ok(plan.get("start vm n1")?.awaits.has("stop vm far"));
  assert.ok(!plan.has("migrate_to vm far"));
});

test("what follows a bundle whose primary moves starts when the old primary has stopped", () => {
  const replica = (index: number, node: string) => [
    `node dbs-${index} remote`,
    `ran dbs-docker-${index} start ${node} 0`,
    `ran dbs-${index} start ${node} 0`,
    `score master-db dbs-${index} 10`,
  ];
  const plan = planOf(
    "nodes n1",
    "node n2 standby",
    UNFENCED,
    "primitive db ocf:pacemaker:Stateful",
    "bundle dbs of db image=shop replicas=2 promoted-max=1 network control-port=9999",
    "primitive app",
    "order dbs then app",
    ...replica(0, "n2"),
    ...replica(1, "n1"),
    "ran db promote dbs-0 0",
    "ran db start dbs-1 0",
  );
  assert.ok(plan.get("start app n1")?.awaits.has("stop db dbs-0"));
});

test("a node that has left is not fenced for a removed resource that is to be left alone", () => {
  const lines = ["nodes n1", "node n2 offline", ...FENCED, "ran gone start n2 0"];
  assert.ok(planOf(...lines).has("stonith n2"));
  assert.ok(!planOf(...lines, "property stop-orphan-resources=false").has("stonith n2"));
});

test("a negative interval in the history counts as none", () => {
  assert.equal(planOf("nodes n1", UNFENCED, "primitive app", "ran app start n1 0 0 interval=-5").size, 0);
});

test("a removed remote node has its connection stopped, although a copy elsewhere is out of reach", () => {
  const lines = ["nodes n1", "node n2 unclean", "cib have-quorum=0", ...FENCED, ...REMOTE, "ran far start n1 0"];
  const history = ["ran gone start far 0", "ran gone start n2 0"];
  const plan = planOfCib(without(cibFromLines([...lines, ...history].join("\n")), "far"));
  assert.ok(plan.get("stop far n1")?.awaits.has("stop gone far"));
});

test("the history of a removed resource is kept while its guest is recovered", () => {
  const guest = [
    "primitive vm meta remote-node=guest",
    "node guest remote",
    "ran vm start n2 0",
    "ran guest start n2 0",
  ];
  const plan = planOf(
    "nodes n1",
    "node n2 unclean",
    ...FENCED,
    ...guest,
    "ran gone start guest 0",
    "ran gone stop n1 0",
  );
  assert.ok(plan.has("stonith n2"));
  assert.ok(!plan.has("delete gone n1"));
});

test("without fencing, a failed stop on a remote node still blocks when its connection has failed too", () => {
  const lines = ["nodes n1", UNFENCED, ...REMOTE, "primitive app", "ran far start n1 0", "ran far monitor n1 1 30"];

  assert.ok(planOf(...lines, "ran app stop far 1", "primitive web", "ran web start far 0").has("start far n1"));
  assert.deepEqual(
    [...planOf(...lines, "ran app stop far 1").keys()].filter((call) => /^st/.test(call)),
    [],
  );
});

/**
 * Three plans: for a CIB that belongs to no cluster, for a cluster that lacks the key of far, and for one that has it.
 */
function plansByKey(...lines: readonly string[]): ReadonlyMap<string, Call>[] {
  const keyless = cibFromLines([...lines, "property systole-voters=1:1"].join("\n"));
  const record = { revision: "0".repeat(32), changedEpochMs: 0 };
  const keyed = applyEdits(keyless, [secretRecordEdit(keyless, remoteKeyName("far"), record)]);
  assert.ok(keyed.ok);
  return [planOf(...lines), planOfCib(keyless), planOfCib(keyed.cib)];
}

test("an unseen remote node without a connection is fenced, unless it has no key of this cluster", () => {
  const plans = plansByKey(...FENCED, "primitive far ocf:pacemaker:remote meta target-role=Stopped");
  assert.deepEqual(
    plans.map((plan) => plan.has("stonith far")),
    [true, false, true],
  );
});

test("in a cluster, a guest is connected only once it has a key", () => {
  const plans = plansByKey("nodes n1", UNFENCED, "primitive vm meta remote-node=far");
  assert.deepEqual(
    plans.map((plan) => [...plan.keys()].some((call) => call.startsWith("start far "))),
    [true, false, true],
  );
});
