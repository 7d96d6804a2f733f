// Event history: persistence, queries, and collection from all members.
// `String` is passed where a function that redacts texts, or names a node, is needed.

import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mock, type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { EventHistory, eventFilter, findEvents } from "../../../../runtime/node/events/event-history.ts";
import { ObserverScope } from "../../../../runtime/node/observers.ts";
import { PlanCauses } from "../../../../runtime/node/planner/causes.ts";
import { collectEvents, mergeEvents, serveEvents } from "../../../../runtime/node/rpc/events.ts";
import { realTimers } from "../../../../runtime/os/timers.ts";
import type { EventQuery } from "../../../../runtime/protocol/peer/events.ts";
import type { ClusterEvent } from "../../../../runtime/services/messages.ts";
import { rpcNetwork } from "../rpc/network.ts";

const ALL: EventQuery = { sinceEpochMs: 0, untilEpochMs: 10 ** 9, limit: 100 };

function event(epochMs: number, text: string, more: Partial<ClusterEvent> = {}): ClusterEvent {
  return { epochMs, kind: "operation", code: "stop", text, severity: "info", ...more };
}

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), "systole-events-"));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** Waits for the asynchronous writes. */
async function written(path: string, lines: number): Promise<void> {
  const count = () => {
    try {
      return readFileSync(join(path, "events.jsonl"), "utf8").split("\n").length - 1;
    } catch {
      return 0;
    }
  };
  while (count() < lines) await turn();
}

test("events are found by time, resource and node, across a restart and between damaged lines", async (t) => {
  const path = directory(t);
  const first = new EventHistory(path);
  first.add(event(1_000, "web stops", { resource: "web", node: "n1" }));
  first.add(event(2_000, "database stops", { resource: "database:1", node: "n2" }));
  await written(path, 2);
  first.close();
  appendFileSync(join(path, "events.jsonl"), '{"epochMs":3\n{"epochMs":"soon"}\n');
  const second = new EventHistory(path);
  t.after(() => second.close());
  second.add(event(4_000, "web starts", { resource: "web", node: "n2" }));
  await written(path, 5);
  const texts = async (more: Partial<EventQuery>) =>
    (await second.find({ ...ALL, ...more }, String)).map(({ text }) => text);
  assert.deepEqual(await texts({}), ["web stops", "database stops", "web starts"]);
  assert.deepEqual(await texts({ resources: ["database"] }), ["database stops"]);
  assert.deepEqual(await texts({ node: "n2", sinceEpochMs: 2_001 }), ["web starts"]);
  assert.deepEqual(await texts({ untilEpochMs: 1_500 }), ["web stops"]);
  assert.deepEqual(await texts({ text: "WEB st", untilEpochMs: 3_999 }), ["web stops"]);
  assert.deepEqual(await texts({ limit: 1 }), ["web starts"]);
});

test("the files are of bounded size, and the older one is read as well", async (t) => {
  const path = directory(t);
  const history = new EventHistory(path, 1_000);
  t.after(() => history.close());
  const texts: string[] = [];
  for (let at = 1; at <= 30; at += 1) {
    history.add(event(at, `event ${at}`));
    texts.push(`event ${at}`);
    // Each is on disk before the next, so that the files are the same in every run.
    while ((await history.find(ALL, String)).at(-1)?.epochMs !== at) await turn();
  }
  const sizes = readdirSync(path).map((name) => readFileSync(join(path, name)).length);
  assert.equal(sizes.length, 2);
  assert.ok(Math.max(...sizes) < 1_200, `${sizes}`);
  const found = (await history.find(ALL, String)).map(({ text }) => text);
  assert.ok(found.length > 8);
  assert.deepEqual(found, texts.slice(-found.length));
});

test("a directory without a history has no events", async (t) => {
  const history = new EventHistory(directory(t));
  t.after(() => history.close());
  assert.deepEqual(await history.find(ALL, String), []);
});

test("all members are queried, duplicates are merged, and unresponsive members are named", async (t) => {
  mock.timers.enable({ apis: ["setTimeout"] });
  t.after(() => mock.timers.reset());
  const seen = [
    [event(5, "members are n1, n2"), event(9, "web stops")],
    [event(1, "n2 says hello"), event(6, "members are n1, n2")],
    [event(2, "never heard")],
  ];
  const { node } = rpcNetwork(3, { dead: [3] });
  for (const [at, own] of seen.entries()) serveEvents(node(at + 1), async () => own);
  const pending = collectEvents(node(1), ALL, (id) => `n${id}`);
  for (let turns = 0; turns < 20; turns += 1) await Promise.resolve();
  mock.timers.tick(5_000);
  const answer = await pending;
  assert.deepEqual(
    answer?.events.map(({ text }) => text),
    ["n2 says hello", "members are n1, n2", "web stops"],
  );
  assert.deepEqual(
    answer.events.map(({ recordedBy }) => recordedBy),
    [["n2"], ["n1", "n2"], ["n1"]],
  );
  assert.deepEqual(answer?.silent, ["n3"]);
});

test("equal records of recovery by two coordinators stay apart: they are two sides of a partition", () => {
  const down = (epochMs: number) => [{ ...event(epochMs, "db has no working instance"), kind: "recovery" }];
  const merged = mergeEvents(new Map(Object.entries({ n1: down(5), n2: down(6) })));
  assert.deepEqual(
    merged.map(({ recordedBy }) => recordedBy),
    [["n1"], ["n2"]],
  );
});

test("a list of resources crosses the network without a member that older nodes would refuse", async () => {
  const down = { ...event(5, "db, ip have no working instance"), kind: "recovery", resources: ["db", "ip"] };
  const { node } = rpcNetwork(2);
  serveEvents(node(1), async () => []);
  serveEvents(node(2), async () => [down]);
  const sent = (await node(1).callAll("events", { question: ALL })).flatMap(({ result }) => result?.events ?? []);
  assert.deepEqual(
    sent.map((one) => "resources" in one),
    [false],
  );
  assert.deepEqual((await collectEvents(node(1), ALL, (id) => `n${id}`)).events, [{ ...down, recordedBy: ["n2"] }]);
});

test("the plugin of an event is not sent to other nodes, of which older ones would refuse it", async () => {
  const updated = event(5, "lamp runs a new version");
  const { node } = rpcNetwork(2);
  serveEvents(node(2), async () => [{ ...updated, plugin: "lamp" }]);

  assert.deepEqual((await node(1).call(2, "events", { question: ALL }))?.events, [updated]);
});

test("a search by code finds old events on every member", async () => {
  const history = (name: string, epochMs: number) => [
    event(epochMs, `${name} is off: power says so`, { kind: "fence", code: "fenced" }),
    event(epochMs + 1, `the light of ${name} is off: it is day`),
    ...[10, 11, 12].map((later) => event(epochMs + later, `web stops beside ${name}`)),
  ];
  const { node } = rpcNetwork(2);
  for (const id of [1, 2])
    serveEvents(node(id), async (query) => {
      return history(`m${id}`, 100 * id)
        .filter(eventFilter(query))
        .slice(-query.limit);
    });

  const query = { ...ALL, code: "fenced", limit: 2 };
  const { events } = await collectEvents(node(1), query, String);

  assert.deepEqual(
    events.map(({ epochMs }) => epochMs),
    [100, 200],
  );
});

test("the reasons of a plan are emitted shortly after, with the plan's time; of too many plans, only the latest", async (t) => {
  mock.timers.enable({ apis: ["setTimeout"] });
  t.after(() => mock.timers.reset());
  const emitted: ClusterEvent[] = [];
  const scope = new ObserverScope(realTimers, assert.ifError);
  const causes = new PlanCauses({
    explain: async ({ epochMs }) => [{ text: `because ${epochMs / 1_000}`, resource: "web" }],
    emit: (one) => emitted.push(one),
    timers: scope.timers,
  });
  for (let epochMs = 1_000; epochMs <= 12_000; epochMs += 1_000)
    causes.add({ type: "disturbing-plan", cib: element("cib"), epochMs });
  assert.equal(emitted.length, 0);
  for (let seconds = 0; seconds < 20; seconds += 1) {
    mock.timers.tick(1_000);
    await new Promise(setImmediate);
  }
  assert.equal(emitted.length, 10);
  assert.deepEqual(emitted[0], {
    epochMs: 3_000,
    kind: "transition",
    code: "because",
    text: "because 3",
    severity: "info",
    resource: "web",
  });
  causes.add({ type: "disturbing-plan", cib: element("cib"), epochMs: 13 });
  await scope.close();
  mock.timers.tick(2_000);
  await new Promise(setImmediate);
  assert.equal(emitted.length, 10);
});

test("an event during shutdown is no error", async (t) => {
  const path = directory(t);
  const history = new EventHistory(path);
  history.add(event(1, "one"));
  history.close();
  await written(path, 1);
  await turn();
  history.add(event(2, "two"));
  assert.deepEqual(
    (await history.find(ALL, String)).map(({ text }) => text),
    ["one"],
  );
});

test("a search of a long history parses only the lines of its period, and loses none between two reads", async (t) => {
  const path = directory(t);
  const events = Array.from({ length: 3_000 }, (_, epochMs) => event(epochMs, "€".repeat(50)));
  appendFileSync(join(path, "events.jsonl"), events.map((entry) => JSON.stringify(entry)).join("\n"));
  const parse = t.mock.method(JSON, "parse");

  const found = await findEvents(path, { sinceEpochMs: 2_000, untilEpochMs: 2_999, limit: 3_000 }, String);
  assert.deepEqual(found, events.slice(2_000));
  assert.equal(parse.mock.calls.filter(({ arguments: [text] }) => text.includes("€")).length, found.length);
});
