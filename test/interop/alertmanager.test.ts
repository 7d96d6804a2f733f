// Runs the plugin alertmanager against Debian's Alertmanager, and looks at the notifications that this sends.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Notice } from "systole/sdk";
import { exampleNotices } from "systole/sdk/testing";
import { eventually } from "../eventually.ts";
import { ALERTMANAGER, Alertmanager, type AlertmanagerOptions } from "../lab/alertmanager.ts";
import { Network } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";
import { notifierFor } from "../lab/sinks.ts";

const skip = requires(ALERTMANAGER);
const DAY_MS = 86_400_000;
const { opened, raised, resolved, heartbeat } = exampleNotices();

async function started(t: TestContext, options?: AlertmanagerOptions) {
  const manager = await Alertmanager.start(t, options);
  const notify = notifierFor(t, "alertmanager");
  const send = async (notice: Notice, parameters = {}) => {
    const outcome = await notify({ ...notice, recipient: manager.url }, parameters);
    assert.deepEqual(outcome, { outcome: "done" });
  };
  const pages = () => manager.notifications().map(({ status, labels }) => `${status} ${labels["severity"]}`);
  const paged = (...expected: string[]) =>
    eventually(() => assert.deepEqual(pages().sort(), expected) ?? true, "the notifications");
  return { manager, send, paged };
}

test("a problem pages once, whatever its texts become, and gets one all-clear", { skip }, async (t) => {
  const { manager, send, paged } = await started(t);
  await send(opened);
  await paged("firing warning");

  await send({ ...opened, isReminder: true, code: "other", title: "new", text: "newer", node: "node2" });
  const [alert, ...others] = await manager.firing();
  const site = { cluster: "example", site_id: opened.siteId };
  const labels = { alertname: "SystoleProblem", ...site, problem: "resource/web", severity: "warning" };
  assert.deepEqual([alert?.labels, alert?.annotations["code"], others], [labels, "other", []]);
  assert.ok(Date.parse(alert?.endsAt ?? "") > Date.now() + 30 * DAY_MS, "it outlasts a dark site");

  await send({ ...resolved, severity: "warning" });
  assert.deepEqual(await manager.firing(), []);
  await paged("firing warning", "resolved warning");
});

test("a warning that becomes critical pages again, and both end only with the problem", { skip }, async (t) => {
  const { manager, send, paged } = await started(t);
  await send(opened);
  await send(raised);
  await paged("firing critical", "firing warning");
  assert.equal((await manager.firing()).length, 2);

  await send(resolved);
  assert.deepEqual(await manager.firing(), []);
  await paged("firing critical", "firing warning", "resolved critical", "resolved warning");
});

test("a site does not resolve the alert of another with the same name", { skip }, async (t) => {
  const { manager, send } = await started(t);
  for (const siteId of ["one", "other"]) await send({ ...raised, siteId });
  await send({ ...resolved, siteId: "other" });
  assert.deepEqual(
    (await manager.firing()).map(({ labels }) => labels["site_id"]),
    ["one"],
  );
});

test("a problem that was never a warning is not resolved as one", { skip }, async (t) => {
  const { send, paged } = await started(t, { route: { group_by: ["cluster"] } });
  await send(raised);
  await paged("firing critical");
  await send(resolved);
  await paged("firing critical", "resolved critical");
});

test("a resolution ends only its own problem, at once, also from a clock that is fast", { skip }, async (t) => {
  const { manager, send } = await started(t);
  const key = 'resource/"a\\b", é';
  const ahead = { key, sinceEpochMs: Date.now() + DAY_MS, epochMs: Date.now() + 2 * DAY_MS };
  await send({ ...opened, ...ahead });
  await send({ ...opened, ...ahead }, { cluster: "other", url: `${manager.url}/` });
  await send(opened);

  await send({ ...resolved, ...ahead });
  const left = (await manager.firing()).map(({ labels }) => `${labels["cluster"]} ${labels["problem"]}`);
  assert.deepEqual(left.sort(), ["example resource/web", `other ${key}`]);
});

test("after a restart of Alertmanager, a reminder restores the alert without a second page", { skip }, async (t) => {
  const { manager, send, paged } = await started(t);
  await send(raised);
  await paged("firing critical");

  await manager.restart();
  assert.deepEqual(await manager.firing(), []);
  await send({ ...raised, isReminder: true });
  assert.equal((await manager.firing()).length, 1);
  await send(resolved);
  await paged("firing critical", "resolved critical");
});

test("a heartbeat ends by itself", { skip }, async (t) => {
  const { manager, send, paged } = await started(t);
  await send({ ...heartbeat, intervalMs: 1_000 });
  await paged("firing none", "resolved none");
  assert.equal(manager.notifications()[0]?.labels["alertname"], "SystoleHeartbeat");
});

test("the lab's Alertmanager runs in a network namespace", { skip: skip || requires("namespaces") }, async (t) => {
  const network = new Network(1);
  t.after(() => network.remove());
  const manager = await Alertmanager.start(t, { enter: network.enter(1), address: "10.99.1.1" });
  assert.deepEqual(await manager.firing(), []);
});
