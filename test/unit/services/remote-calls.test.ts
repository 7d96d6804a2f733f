// Answers of a device go to the life of the coordinator that has asked for them, and no two lives give a call the same number.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { View } from "../../../runtime/kernel/membership/view.ts";
import { type DeviceCall, firstCallId } from "../../../runtime/services/calls.ts";
import type { NodeEffect } from "../../../runtime/services/messages.ts";
import { MAX_REMOTE_DEVICE_CALLS, RemoteCalls } from "../../../runtime/services/remote-calls.ts";

const CALL: DeviceCall = {
  id: 7,
  device: { id: "power", type: "systole:dummy", parameters: {} },
  verb: "power",
  target: "n3",
  timeoutMs: 1_000,
};
const OFF = { outcome: "power", power: "off" } as const;

/** n2 calls devices for n1. */
class Bench {
  readonly effects: NodeEffect[] = [];
  readonly calls: RemoteCalls;
  #lastId = 100;

  constructor() {
    const nextCallId = () => {
      this.#lastId += 1;
      return this.#lastId;
    };
    this.calls = new RemoteCalls({ name: "n2", nextCallId, emit: (effect) => this.effects.push(effect) });
  }

  /** Which life of n1 is a member; none when absent. */
  view(incarnation?: number): void {
    const chain = { primaryNumber: 1, seniority: 1, featureLevel: 1 };
    const members = [{ id: 2, incarnation: 5, ...chain }];
    if (incarnation !== undefined) members.unshift({ id: 1, incarnation, ...chain });
    const view: View = { id: { number: 1, proposer: 1 }, members, departures: [] };
    this.calls.viewChanged(view);
  }

  get sent(): unknown[] {
    return this.effects.filter((effect) => effect.type === "send").map(({ to, message }) => ({ to, message }));
  }
}

test("the life that has asked is answered under its own number", () => {
  const bench = new Bench();
  bench.view(1);
  bench.calls.begin(1, 1, CALL);
  assert.deepEqual(bench.effects, [{ type: "plugin-call", kind: "fence-device", call: { ...CALL, id: 101 } }]);
  assert.equal(bench.calls.ended(101, OFF), true);
  assert.deepEqual(bench.sent, [{ to: 1, message: { type: "device-outcome", id: 7, outcome: OFF } }]);
  assert.equal(bench.calls.ended(101, OFF), false, "a call ends once");
});

test("the next life of who has asked gets no answer to what it never asked, and the call is aborted", () => {
  const bench = new Bench();
  bench.view(1);
  bench.calls.begin(1, 1, CALL);
  bench.view(2);
  assert.equal(bench.effects.at(-1)?.type, "plugin-abort");
  bench.calls.ended(101, OFF);
  assert.deepEqual(bench.sent, []);
});

test("who is away for a moment is answered when it is back in the same life, and not in between", () => {
  const bench = new Bench();
  bench.view(1);
  bench.calls.begin(1, 1, CALL);
  bench.calls.begin(1, 1, { ...CALL, id: 8 });
  bench.view();
  bench.calls.ended(101, OFF);
  assert.deepEqual(bench.sent, []);
  bench.view(1);
  bench.calls.ended(102, OFF);
  assert.deepEqual(bench.sent, [{ to: 1, message: { type: "device-outcome", id: 8, outcome: OFF } }]);
});

test("too many at once are refused in words", () => {
  const bench = new Bench();
  bench.view(1);
  for (let count = 0; count <= MAX_REMOTE_DEVICE_CALLS; count += 1) bench.calls.begin(1, 1, CALL);
  assert.match(JSON.stringify(bench.sent), /256 device calls are under way on n2 already/);
});

test("each life numbers its calls above all earlier ones, exactly, whatever the clock says", () => {
  const now = 1_800_000_000_000;
  assert.ok(firstCallId(now + 1) > firstCallId(now));
  assert.ok(firstCallId(now + 60_000) - firstCallId(now) > 10_000_000);
  for (const incarnation of [1, now, 2 ** 42 - 1, 2 ** 42, Number.MAX_SAFE_INTEGER]) {
    assert.ok(Number.isSafeInteger(firstCallId(incarnation) + 1e12), `${incarnation}`);
  }
});

test("an asker of an earlier release gets outcomes without what it does not know", () => {
  const bench = new Bench();
  bench.view(1);
  bench.calls.begin(1, 1, CALL);
  bench.calls.begin(1, 1, CALL);
  bench.calls.ended(101, { ...OFF, timing: { settleMs: 2_000, minOffMs: 5_000 } });
  bench.calls.ended(102, { outcome: "error", reason: "no", isPermanent: true });
  const answers = [OFF, { outcome: "error", reason: "no" }].map((outcome) => ({
    type: "device-outcome",
    id: 7,
    outcome,
  }));
  assert.deepEqual(
    bench.sent,
    answers.map((message) => ({ to: 1, message })),
  );
});

test("only the life that has asked can abort a call", () => {
  const bench = new Bench();
  bench.view(1);
  bench.calls.begin(1, 1, CALL);
  bench.calls.abort(3, 1, CALL.id, "another node");
  bench.calls.abort(1, 2, CALL.id, "another life");
  bench.calls.abort(1, 1, CALL.id, "cancelled");
  assert.deepEqual(bench.effects.slice(1), [{ type: "plugin-abort", kind: "fence-device", id: 101, why: "cancelled" }]);
});
