// An observer is a part of the node that decides nothing, so its exceptions must not end the node. Tests what disables
// an observer, what that releases, and when the observer restarts.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { parseXml } from "../../../runtime/formats/xml.ts";
import {
  FIRST_RESTART_MS,
  MAX_RESTART_MS,
  type ObserverScope,
  Observers,
  STABLE_MS,
} from "../../../runtime/node/observers.ts";
import { PeerRpc } from "../../../runtime/node/rpc/peer-rpc.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { redactOrWithhold } from "../../../runtime/os/log.ts";
import { realTimers } from "../../../runtime/os/timers.ts";
import { Alerts } from "../../../runtime/services/alerts/alerts.ts";
import { machineObservers } from "../../../runtime/services/observers.ts";

function bug(): never {
  throw new TypeError("planted kiwi");
}

function openBoundary(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const lines: string[] = [];
  const observers = new Observers({
    timers: { after: realTimers.after, nowMs: Date.now },
    log: { write: (_, text) => lines.push(text) },
    redact: (text) => text.replace("kiwi", "***"),
    onChange: () => {},
  });
  return { observers, lines };
}

const PLACES: Record<string, (scope: ObserverScope, rpc: PeerRpc) => unknown> = {
  "its start": bug,
  "an asynchronous start": async () => bug(),
  "a listener": (scope) => scope.listen({ changed: bug }),
  "an asynchronous listener": (scope) => scope.listen({ changed: async () => bug() }),
  "a timer": (scope) => scope.timers.after(1, bug),
  "an asynchronous timer": (scope) => scope.timers.after(1, async () => bug()),
  "a promise": (scope) => void scope.run(async () => bug()),
  "an RPC handler": (scope, rpc) => scope.serve(rpc, "reassess", bug),
};

for (const [place, plant] of Object.entries(PLACES)) {
  test(`an exception in ${place} disables only that observer, and releases what it holds`, async (t) => {
    const { observers, lines } = openBoundary(t);
    const rpc = new PeerRpc({ self: 1, send: bug, members: () => [], onError: bug });
    const calls: string[] = [];
    const faulty = observers.attach("faulty", (scope) => {
      scope.onClose(() => calls.push("released"));
      scope.onClose(bug);
      scope.timers.after(100, () => calls.push("late"));
      return plant(scope, rpc);
    });
    observers.attach("healthy", (scope) => scope.listen({ changed: () => calls.push("healthy") }));

    observers.notify((listener) => listener.changed?.());
    t.mock.timers.tick(1);
    assert.equal(await rpc.call(1, "reassess", {}), undefined);
    await nextTurn();
    t.mock.timers.tick(100);

    assert.deepEqual(observers.disabled, [{ name: "faulty", error: "planted ***" }]);
    assert.deepEqual(calls.sort(), ["healthy", "released"]);
    assert.equal(
      faulty.run(() => "ok"),
      undefined,
    );
    assert.match(lines.join(), /\n +at /);
  });
}

test("the backoff is bounded, starts over after a stable time, and ends with the node", async (t) => {
  const { observers } = openBoundary(t);
  const faulty = observers.attach("faulty", () => ({}));
  const downtimeSeconds = (): number => {
    faulty.run(bug);
    let seconds = 0;
    for (; observers.disabled.length > 0 && seconds < 999; seconds += 1) t.mock.timers.tick(1_000);
    return seconds;
  };
  assert.deepEqual(Array.from({ length: 6 }, downtimeSeconds), [5, 10, 20, 40, 60, 60]);
  t.mock.timers.tick(STABLE_MS);
  assert.equal(downtimeSeconds(), 5);

  faulty.run(bug);
  await observers.close();
  t.mock.timers.tick(MAX_RESTART_MS);
  assert.equal(
    faulty.run(() => "ok"),
    undefined,
  );
});

test("nobody waits for a disabled observer, and its late errors do not reach its successor", async (t) => {
  const { observers } = openBoundary(t);
  const faulty = observers.attach("faulty", () => ({}));
  const { scope } = faulty;
  await assert.rejects(
    faulty.ask(() => Promise.reject(new SystoleError("not-found", ""))),
    { code: "not-found" },
  );
  assert.deepEqual(observers.disabled, []);

  const answers = [faulty.ask(() => new Promise(() => {})), faulty.ask(async () => bug())];
  await Promise.all(answers.map((answer) => assert.rejects(answer, { code: "observer-disabled" })));

  t.mock.timers.tick(FIRST_RESTART_MS);
  scope?.fail(new Error("late"));
  assert.equal(await faulty.ask(async () => "ok"), "ok");
});

test("disabled alerts delay no exit, and after their restart they know the recipients and repeat no id", (t) => {
  const { observers } = openBoundary(t);
  const config = {
    self: 1,
    nodes: [],
    runId: "run",
    timeZoneOffsetMinutes: 0,
    nextCallId: () => 1,
    isIdle: () => true,
  };
  const alerts = machineObservers(observers).alerts(config);
  const cib = parseXml(
    '<cib><configuration><alerts><alert id="a" path="systole:webhook"/></alerts></configuration></cib>',
  );
  const deliver = () => {
    alerts.step(
      { type: "fence-outcome", ok: true, record: { target: "n2", action: "off", state: "done", epochMs: 0 } },
      0,
    );
    const effects = alerts.step({ type: "plugin-outcome", kind: "alert", id: 1, outcome: { outcome: "done" } }, 0);
    return effects.map((effect) => effect.type === "plugin-call" && effect.call.alert?.deliveryId);
  };
  alerts.step({ type: "cib", cib }, 0);
  assert.deepEqual([deliver(), alerts.busy], [["run-1-a"], true]);

  t.mock.method(Alerts.prototype, "step", bug, { times: 1 });
  assert.deepEqual([deliver(), alerts.busy, alerts.deadlineMs()], [[], false, undefined]);
  t.mock.timers.tick(FIRST_RESTART_MS);
  assert.deepEqual(deliver(), ["run-2-a"]);
});

test("a text whose redaction fails is withheld", () => {
  assert.doesNotMatch(redactOrWithhold("kiwi", bug), /kiwi/);
});
