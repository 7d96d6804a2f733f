// Wrong arguments from plain JavaScript, and concurrent changes, through the library's entry point.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../../runtime/client/mod.ts";
import { FakeNode } from "../cli/fake-node.ts";

async function start(t: TestContext) {
  const node = await FakeNode.start();
  const cluster = await connect({ socket: node.socket });
  t.after(async () => {
    cluster.close();
    await node.stop();
  });
  return { node, cluster };
}

test("a wrong argument is refused by name, and nothing is sent", async (t) => {
  const { node, cluster } = await start(t);
  const { resources, nodes, fencing } = cluster;
  const dummy = { id: "x", agent: "dummy" };
  const cases: readonly [method: (...args: never) => unknown, args: unknown[], message: RegExp][] = [
    [resources.create, [{ ...dummy, clone: false }], /: options\.clone /],
    [resources.create, [{ ...dummy, params: {} }], /: options\.params is unknown/],
    [resources.create, [{ id: "x" }], /agent/],
    [resources.create, [{ ...dummy, id: undefined }], /: options\.id /],
    [resources.create, [{ ...dummy, parameters: new Map() }], /: options\.parameters /],
    [resources.create, [{ ...dummy, on: [] }], /: options\.on /],
    [resources.update, ["web", { monitor: "" }], /: options\.monitor /],
    [resources.update, ["web", { parameters: new URLSearchParams("p=1") }], /: options\.parameters /],
    [resources.cleanup, [Promise.resolve("web")], /: selector /],
    [resources.move, ["web", Promise.resolve({ to: "n2" })], /: options /],
    [nodes.stop, [Promise.resolve({ keepServices: true })], /: options /],
    [cluster.tags.remove, ["all", []], /: ids /],
    [resources.update, ["web", { parameters: { p: undefined } }], /: options\.parameters\.p /],
    [resources.delete, [{ id: "zz", type: "dummy" }], /: selector\.id is unknown/],
    [resources.delete, [{ ids: undefined, node: "n1" }], /: selector.*undefined/],
    [resources.delete, [{ ids: [], node: "n1" }], /No resource is selected/],
    [resources.stop, [{ ids: [], node: "n1" }], /No resource is selected/],
    [resources.cleanup, [{ ids: [] }], /No resource is selected/],
    [resources.stop, ["web", "desk"], /too many/],
    [resources.stop, [null], /: selector /],
    [resources.move, ["web", "n2"], /: options /],
    [resources.move, ["web", { node: "n2" }], /: options\.node is unknown/],
    [resources.move, ["web", { to: undefined }], /: options.*undefined/],
    [resources.setManaged, ["web"], /: managed is missing/],
    [nodes.setMaintenance, ["n2"], /: enabled /],
    [nodes.setAttribute, ["n1", "rack"], /: value is missing/],
    [nodes.stop, ["n2"], /: options /],
    [fencing.fence, ["n2", "reboot"], /: options /],
    [cluster.quorum.set, ["two-node"], /: mode /],
    [cluster.quorum.set, ["fence", { dryRun: true }], /: options\.dryRun /],
    [cluster.quorum.set, ["fence", { force: true }], /"unfenced"/],
    [cluster.quorum.set, ["fence", { arbiter: { plugin: "http-register", parameters: {} } }], /"arbiter"/],
    [cluster.stop, [{ keepnodes: true }], /: options\.keepnodes /],
    [resources.stop("web").apply, [{ dryRun: true }], /: options\.dryRun /],
    [(await resources.delete("web")).apply, [{ confirm: false }], /: options\.confirm /],
  ];
  for (const [method, args, message] of cases)
    await assert.rejects(async () => Reflect.apply(method, undefined, args), { code: "usage", message });
  assert.deepEqual(node.requests, []);
});

test("right arguments pass, with undefined options too", async (t) => {
  const { cluster } = await start(t);
  const { signal } = new AbortController();
  assert.ok((await cluster.resources.stop({ node: "n1" }).apply({ signal, confirm: () => true })).changed);
  assert.ok((await cluster.nodes.setAttribute("n1", "rack", "7").apply()).changed);
  assert.ok((await cluster.nodes.setAttribute("n1", "rack", undefined).apply(undefined)).changed);
  await cluster.resources.update("web", { parameters: [["program", "/bin/shop"]], monitor: false });
  await cluster.nodes.stop({ force: undefined });
});

test("a fence that is not confirmed is not sent", async (t) => {
  const { node, cluster } = await start(t);
  for (const operation of [cluster.fencing.fence, cluster.fencing.confirm])
    await assert.rejects(operation("n2", { confirmNode: async () => false }), { code: "not-confirmed" });
  assert.deepEqual(node.requests, []);
});

test("parallel independent changes all succeed", async (t) => {
  const { cluster } = await start(t);
  const changes = Array.from({ length: 12 }, (_, index) => cluster.nodes.setAttribute("n1", `key${index}`, "1"));
  const outcomes = await Promise.allSettled(changes.map((change) => change.apply()));
  assert.deepEqual(
    outcomes.filter(({ status }) => status === "rejected"),
    [],
  );
});

test("a replacement without edits is stale after another change", async (t) => {
  const { cluster } = await start(t);
  const replace = await cluster.cib.replace((await cluster.cib.query()).element, { source: "copy" });
  assert.equal((await replace.apply()).changed, false);
  await cluster.nodes.setAttribute("n1", "rack", "7").apply();
  await assert.rejects(replace.apply(), { code: "stale" });
});
