// While a resource is unmanaged or in maintenance, a restart would be deferred. Tests that commands refuse or announce
// such a restart, and that they refuse a restart after which the service might not start.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withFailedReload } from "../../../runtime/model/history/failed-reload.ts";
import { REPORT_PREFIX, type Report, reportText, UNSTARTABLE } from "../../../runtime/model/records/resource-report.ts";
import { FaultyCluster, SETTLE_MS, serve } from "./simulated-node.ts";

const service = (id: string) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;
const site = () =>
  new FaultyCluster(
    `<group id="site">${service("db")}${service("web")}</group>`,
    `<rsc_location id="home" rsc="site" node="n1" score="10"/>`,
  );

for (const command of [
  "maintenance on",
  "maintenance on --node n1",
  "resource unmanage db",
  "resource update site --meta maintenance=true",
]) {
  test(`after ${command}, a restart is refused and new parameters are announced`, async (t) => {
    const cluster = site();
    const run = await serve(t, cluster);
    await run(command);
    const before = cluster.cib;
    for (const flag of ["--wait", "--no-wait", "--plan"]) {
      const { code, out } = await run(`resource restart db ${flag} --json`);
      assert.deepEqual([code, JSON.parse(out).error.code], [1, "unmanaged"]);
    }
    assert.match((await run("resource update db --param delay=1s --plan")).out, /db keeps running with its old/);
    assert.equal(cluster.cib, before);
    assert.doesNotMatch((await run("resource update db --meta priority=1")).out, /keeps running/);
    const { out } = await run("resource update db --param delay=1s");
    assert.equal((await run("resource update db --param delay=2s --wait")).code, 1);

    // The command that the announcement names ends the deferral.
    assert.equal(cluster.whenDone({ action: "stop" }), undefined);
    await run(/after "systole (.*)"/.exec(out)?.[1] ?? assert.fail(out));
    assert.ok(cluster.whenDone({ action: "stop", resource: "db" }));
  });
}

test("a restart is refused when an unmanaged dependent blocks it, and not for maintenance elsewhere", async (t) => {
  const run = await serve(t, site());
  await run("resource unmanage web");
  assert.match((await run("resource restart db --no-wait")).err, /Not restarted: db cannot stop before web/);
  await run("resource manage web");
  await run("maintenance on --node n2");
  assert.equal((await run("resource restart db --no-wait")).code, 0);
});

test("after a failed reload, a restart needs a flag", async (t) => {
  const cluster = site();
  const run = await serve(t, cluster);
  const value = reportText(withFailedReload(undefined, "typo")) ?? null;
  cluster.input(1, { type: "attribute", name: `${REPORT_PREFIX}web`, value });
  cluster.run(SETTLE_MS);
  assert.equal(JSON.parse((await run("resource restart site --json")).out).error.code, "reload-failed");
  assert.equal((await run("resource restart site --no-wait --ignore-failed-reload")).code, 0);
});

test("a service that could not start again is not restarted, unlike one that is merely degraded", async (t) => {
  const cluster = site();
  const run = await serve(t, cluster);
  const restartWith = (report: Report) => {
    cluster.input(1, { type: "attribute", name: `${REPORT_PREFIX}web`, value: JSON.stringify(report) });
    cluster.run(SETTLE_MS);
    return run("resource restart site --no-wait --json");
  };

  const ofPreviousRelease = { degraded: `${UNSTARTABLE} no secret` };
  for (const report of [{ degraded: "no secret", degradedBy: ["unstartable"] } as const, ofPreviousRelease])
    assert.equal(JSON.parse((await restartWith(report)).out).error?.code, "unstartable");
  assert.equal((await restartWith({ degraded: "It is slow.", degradedBy: [] })).code, 0);
});

test("a parameter that is set back to its running value defers nothing", async (t) => {
  const run = await serve(t, site());
  await run("resource update db --param delay=1s");
  await run("resource unmanage db");
  assert.match((await run("resource update db --param delay=2s")).out, /keeps running/);
  const { code, out } = await run("resource update db --param delay=1s --wait");
  assert.equal(code, 0);
  assert.doesNotMatch(out, /keeps running/);
});
