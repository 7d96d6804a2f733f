// Tests that the conformance kits refuse no correct plugin, whatever its style. A "world" is the fake machine in which
// a kit runs the plugin.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineDaemon, Type } from "systole/sdk";
import {
  type ConformanceReport,
  conformAlertSink,
  conformFenceDevice,
  conformResourceAgent,
  createFakeWorld,
  type FakeWorld,
  findingsIn,
} from "systole/sdk/testing";
import asksForItsId from "../correct/asks-for-its-id.ts";
import checksItsHealth from "../correct/checks-its-health.ts";
import { ADDRESS, API, fakeCloud, KEY } from "../correct/cloud.ts";
import controlsAUnit from "../correct/controls-a-unit.ts";
import logsInAndRetries from "../correct/logs-in-and-retries.ts";
import onlyRequests from "../correct/only-requests.ts";
import pollsATask from "../correct/polls-a-task.ts";
import waitsForATask from "../correct/waits-for-a-task.ts";

const account = { api: API, key: KEY };
const parameters = { ...account, address: ADDRESS };

/** Asserts that no rule is violated, and that these rules were really checked. */
function expectPassed(report: ConformanceReport, ...rules: readonly string[]): void {
  assert.deepEqual(findingsIn(report), []);
  for (const rule of rules)
    assert.deepEqual(
      report.verdicts.find((verdict) => verdict.rule === rule),
      { rule, is: "kept" },
    );
}

test("an agent that logs in, retries and polls a task", async () => {
  const report = await conformResourceAgent(pollsATask, {
    parameters,
    world: () => fakeCloud().serviceOf("n1"),
  });
  expectPassed(report, "busy-is-not-failed", "sees-its-death", "sees-where-it-runs", "stops-only-here");
  assert.doesNotMatch(`${report.advice}`, /unknown/);
});

test("an agent that asks a metadata service, races its requests and does not wait for its commands", async () => {
  const metadata = (text: string) => ({ urls: { "http://169.254.169.254/id": () => ({ text }) } });
  const setup = { parameters, world: () => fakeCloud(metadata("i-1")).serviceOf("i-1") };
  const report = await conformResourceAgent(asksForItsId, setup);
  expectPassed(report, "start-works", "can-be-cut-off");
  assert.match(`${report.advice}`, /`start` returned before.*`stop` returned before/);

  const secondNode = { world: () => createFakeWorld(metadata("i-2")) };
  expectPassed(
    await conformResourceAgent(asksForItsId, { ...setup, secondNode }),
    "sees-where-it-runs",
    "stops-only-here",
  );
});

test("a daemon with a health function and `validate`", async () => {
  function machine(): FakeWorld {
    const serve = () => (world.daemon() === undefined ? assert.fail("Connection refused") : {});
    const world = createFakeWorld({ commands: { web: () => ({}) }, origins: { "http://127.0.0.1:8080": serve } });
    return world;
  }

  const report = await conformResourceAgent(checksItsHealth, { world: machine });
  expectPassed(report, "awaits-its-work", "start-heeds-its-check", "preflight-says-ready");
});

test("an agent with a control program and timers of its own", async () => {
  function machine() {
    let readyMs: number | undefined;
    const webctl = ([verb]: readonly string[]) => {
      if (verb === "status") return { code: readyMs === undefined ? 3 : 0 };
      readyMs = verb === "start" ? (readyMs ?? world.nowMs() + 3_000) : undefined;
      return {};
    };
    const ping = () =>
      world.nowMs() >= (readyMs ?? Number.POSITIVE_INFINITY) ? {} : assert.fail("Connection refused");
    const world: FakeWorld = createFakeWorld({ commands: { webctl }, urls: { "http://localhost:9000/ping": ping } });
    return world;
  }

  expectPassed(await conformResourceAgent(controlsAUnit, { world: machine }), "sees-errors");
});

for (const device of [onlyRequests, waitsForATask])
  test(`a fence driver that ${device.spec.name.replaceAll("-", " ")}`, async () => {
    const setup = { parameters: account, world: () => fakeCloud({ taskMs: 20_000 }) };
    expectPassed(await conformFenceDevice(device, setup), "off-is-true", "waits-for-the-switch");
  });

test("an alert sink that logs in and retries", async () => {
  const world = () => fakeCloud({ urls: { [`${API}/messages`]: () => ({ text: "{}" }) } }).world;
  expectPassed(await conformAlertSink(logsInAndRetries, { parameters: account, world }), "undelivered-is-no-success");
});

const DAEMON = { name: "case", summary: "A server", parameters: Type.Object({}), command: "server" } as const;
const HEALTH = "http://127.0.0.1:8080/health";
const validated = defineDaemon({
  ...DAEMON,
  health: HEALTH,
  configuration: "/etc/server.conf",
  permissions: { run: ["check"] },
  validate: ({ run }) => run("check"),
});
const commands = { check: () => ({}) };

test("the fakes of a world add to the declared ones", async () => {
  const report = await conformResourceAgent(validated, { world: () => createFakeWorld({ commands }) });
  expectPassed(report, "start-works", "busy-is-not-failed");
});

test("a fake of the world replaces the declared one", async () => {
  const world = () => createFakeWorld({ commands, origins: { "http://127.0.0.1:8080": () => ({ status: 500 }) } });
  assert.equal(findingsIn(await conformResourceAgent(validated, { world }))[0]?.rule, "start-works");
});

test("a world that works gets no file that `start` creates itself", async () => {
  const agent = defineDaemon({
    ...DAEMON,
    configuration: "/etc/server.conf",
    permissions: { read: ["/etc/server.conf"], write: ["/etc/server.conf"] },
    async start({ fs }, standard) {
      const text = (await fs.readText("/etc/server.conf")) ?? "{}";
      await fs.writeText("/etc/server.conf", JSON.stringify(JSON.parse(text)));
      await standard.start();
    },
  });
  expectPassed(await conformResourceAgent(agent, { world: () => createFakeWorld() }), "start-works");
});

test("a missing fake is named, and fails only a test that has a world", async () => {
  const report = await conformResourceAgent(validated);
  expectPassed(report);
  assert.match(
    JSON.stringify(report.verdicts.find(({ rule }) => rule === "stop-again")),
    /unchecked.*check in `commands`/,
  );

  const [finding] = findingsIn(await conformResourceAgent(validated, { world: () => createFakeWorld() }));
  assert.match(`${finding?.rule} ${finding?.seen}`, /^start-works .*check in `commands`/);
});

test("a promotable daemon needs no world", async () => {
  const path = "/run/primary";
  const agent = defineDaemon({
    ...DAEMON,
    permissions: { read: [path], write: [path] },
    async monitor({ fs }, standard) {
      const seen = await standard.monitor();
      return seen === "running" && (await fs.readText(path)) !== undefined ? "promoted" : seen;
    },
    start: ({ fs }, standard) => fs.remove(path).then(standard.start),
    promotion: {
      async promote({ daemon, fs }) {
        assert.ok((await daemon.adopt()).identity, "It does not run.");
        await fs.writeText(path, "");
      },
      demote: ({ fs }) => fs.remove(path),
    },
  });
  expectPassed(await conformResourceAgent(agent), "promote-works");
});
