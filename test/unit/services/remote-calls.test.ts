// Tests that device responses go to the coordinator incarnation that requested them, and that call numbers are unique
// across incarnations.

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

/** The remote calls of n2, which calls fence devices for n1. Its own call ids begin at 101. */
class Harness {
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

  /** Installs a view in which n1 has this incarnation. Without an incarnation, n1 is absent. */
  view(incarnation?: number): void {
    const chain = { primaryNumber: 1, seniority: 1, featureLevel: 6 };
    const members = [{ id: 2, incarnation: 5, ...chain }];
    if (incarnation !== undefined) members.unshift({ id: 1, incarnation, ...chain });
    const view: View = { id: { number: 1, proposer: 1 }, members, departures: [] };
    this.calls.viewChanged(view);
  }

  get sent(): unknown[] {
    return this.effects.filter((effect) => effect.type === "send").map(({ to, message }) => ({ to, message }));
  }
}

test("the requesting incarnation is answered under its own call number", () => {
  const harness = new Harness();
  harness.view(1);
  // The request comes from node 1, in its incarnation 1.
  harness.calls.begin(1, 1, CALL);
  assert.deepEqual(harness.effects, [{ type: "plugin-call", kind: "fence-device", call: { ...CALL, id: 101 } }]);
  assert.equal(harness.calls.ended(101, OFF), true);
  assert.deepEqual(harness.sent, [{ to: 1, message: { type: "device-outcome", id: 7, outcome: OFF } }]);
  assert.equal(harness.calls.ended(101, OFF), false, "a call ends once");
});

test("the requester's next incarnation gets no response to the old call, which is aborted", () => {
  const harness = new Harness();
  harness.view(1);
  harness.calls.begin(1, 1, CALL);
  harness.view(2);
  assert.equal(harness.effects.at(-1)?.type, "plugin-abort");
  harness.calls.ended(101, OFF);
  assert.deepEqual(harness.sent, []);
});

test("a briefly absent requester is answered when it returns in the same incarnation, and not before", () => {
  const harness = new Harness();
  harness.view(1);
  harness.calls.begin(1, 1, CALL);
  harness.calls.begin(1, 1, { ...CALL, id: 8 });
  harness.view();
  harness.calls.ended(101, OFF);
  assert.deepEqual(harness.sent, []);
  harness.view(1);
  harness.calls.ended(102, OFF);
  assert.deepEqual(harness.sent, [{ to: 1, message: { type: "device-outcome", id: 8, outcome: OFF } }]);
});

test("too many concurrent calls are refused with a message", () => {
  const harness = new Harness();
  harness.view(1);
  for (let count = 0; count <= MAX_REMOTE_DEVICE_CALLS; count += 1) harness.calls.begin(1, 1, CALL);
  assert.match(JSON.stringify(harness.sent), /256 device calls are under way on n2 already/);
});

test("each incarnation numbers its calls above all earlier ones, exactly, whatever the clock says", () => {
  const now = 1_800_000_000_000;
  assert.ok(firstCallId(now + 1) > firstCallId(now));
  assert.ok(firstCallId(now + 60_000) - firstCallId(now) > 10_000_000);
  for (const incarnation of [1, now, 2 ** 42 - 1, 2 ** 42, Number.MAX_SAFE_INTEGER]) {
    assert.ok(Number.isSafeInteger(firstCallId(incarnation) + 1e12), `${incarnation}`);
  }
});

test("only the requesting incarnation can abort a call", () => {
  const harness = new Harness();
  harness.view(1);
  harness.calls.begin(1, 1, CALL);
  harness.calls.abort(3, 1, CALL.id, "another node");
  harness.calls.abort(1, 2, CALL.id, "another life");
  harness.calls.abort(1, 1, CALL.id, "cancelled");
  assert.deepEqual(harness.effects.slice(1), [
    { type: "plugin-abort", kind: "fence-device", id: 101, why: "cancelled" },
  ]);
});

test("the requester gets the whole outcome", () => {
  const failure = { outcome: "error", reason: "no", isPermanent: true, isBusy: true } as const;
  for (const outcome of [failure, { ...OFF, timing: { settleMs: 2_000, minOffMs: 5_000 } }]) {
    const harness = new Harness();
    harness.view(1);
    harness.calls.begin(1, 1, CALL);
    harness.calls.ended(101, outcome);
    assert.deepEqual(harness.sent, [{ to: 1, message: { type: "device-outcome", id: 7, outcome } }]);
  }
});

test("a command is aborted when its requester leaves", () => {
  for (const want of ["off", "on"] as const) {
    const harness = new Harness();
    harness.view(1);
    harness.calls.begin(1, 1, { ...CALL, verb: "setPower", want });
    harness.view();
    assert.equal(harness.effects.at(-1)?.type, "plugin-abort");
  }
});
