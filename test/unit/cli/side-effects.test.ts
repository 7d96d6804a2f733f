// Commands report the side effects of the requested change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultyCluster, serve } from "./simulated-node.ts";

const service = (id: string, type = "dummy") => `<primitive id="${id}" class="ocf" provider="systole" type="${type}"/>`;

test("a failed reload of an OCF agent is named, with the restarts that follow", async (t) => {
  const cluster = new FaultyCluster("");
  const active = new Set<string>();
  const reloadTimeoutsMs: number[] = [];
  // An OCF agent whose reload always fails. Exit code 1 is a generic error, and 7 is "not running".
  cluster.onAgentCall = (node, call) => {
    const instance = `${call.resource.id} ${node}`;
    if (call.verb === "start") active.add(instance);
    if (call.verb === "stop") active.delete(instance);
    if (call.verb === "reload") reloadTimeoutsMs.push(call.timeoutMs);
    const code = call.verb === "reload" ? 1 : call.verb === "monitor" && !active.has(instance) ? 7 : 0;
    return { outcome: "exit", code, reason: code === 1 ? "typo" : "", notes: { secret: [], restart: [] } };
  };
  const run = await serve(t, cluster);
  for (const words of ["db --group site", "web --group site", "mail"]) {
    const created = await run(`resource create ${words.replace(/^\w+/, "$& ocf:example:service")} --force`);
    assert.equal(created.code, 0, created.err);
  }
  await run("resource update db --op reload-agent timeout=30s --force");
  const { code, err } = await run("resource update db --param size=9 --wait --force");
  assert.equal(code, 0, err);
  assert.match(err, /reload of db failed on n\d: typo.*restarted db, web\.$/ms);
  assert.deepEqual(reloadTimeoutsMs, [30_000]);
});

test("a delete that fails says what it has disabled, and how to enable it", async (t) => {
  const cluster = new FaultyCluster(`<clone id="webs">${service("web")}</clone>${service("mail")}`);
  const run = await serve(t, cluster);
  cluster.faults.add("stop web");
  const { code, err } = await run("resource delete web mail");
  assert.equal(code, 1);
  assert.match(err, /disabled: webs, mail\./);
  assert.equal((await run(/systole (resource start .*)/.exec(err)?.[1] ?? assert.fail(err))).code, 0);
  assert.doesNotMatch((await run("resource list")).out, /disabled/);
});

test("cluster start --plan says that a rule waits for the first ping result", async (t) => {
  const rule = `<rsc_location id="connected" rsc="web"><rule id="rule" score="-INFINITY"><expression id="none" attribute="pingd" operation="not_defined"/></rule></rsc_location>`;
  const cluster = new FaultyCluster(`<clone id="pings">${service("ping", "ping")}</clone>${service("web")}`, rule);
  const run = await serve(t, cluster);
  assert.doesNotMatch((await run("cluster start --plan")).out, /first result/);
  const stopped = await run("cluster stop --yes --keep-nodes");
  assert.equal(stopped.code, 0, stopped.err);
  assert.match((await run("cluster start --plan")).out, /pingd wait for the first result of ping/);
});
