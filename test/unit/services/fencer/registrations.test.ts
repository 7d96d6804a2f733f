// Tests how a node checks its storage key before an unfencing that changes the key from a1 to a2.
//
// `answer` gives the device's readings in order, where ON means that the key is registered. `steps` lists the calls to
// the device, and any answer to the fencer.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeviceCall, DeviceOutcome } from "../../../../runtime/services/calls.ts";
import { type FencingMemory, NO_MEMORY } from "../../../../runtime/services/fencer/memory.ts";
import { Registrations } from "../../../../runtime/services/fencer/registrations.ts";

const ID = 7;
const device = { id: "scsi", type: "fence_scsi", parameters: { provides: "unfencing" } };
const ON: DeviceOutcome = { outcome: "power", power: "on" };
const OFF: DeviceOutcome = { outcome: "power", power: "off" };
const FAILURE: DeviceOutcome = { outcome: "error", reason: "no such disk" };

/** A process that is asked to register the key a2. By default, it remembers that it has registered a1. */
function unfencing(memory: FencingMemory = { ...NO_MEMORY, registrations: [{ key: { device, target: "a1" } }] }) {
  const seen = { memory, steps: [] as string[] };
  const registrations = new Registrations({
    name: "n1",
    memory: () => seen.memory,
    save: (saved) => {
      seen.memory = saved;
    },
    history: () => [],
    epochMs: () => 1,
    cutOffTimeoutMs: () => 60_000,
    isFencingEnabled: () => true,
    nextCallId: () => ID + 1,
    call: ({ want = "status", target }: DeviceCall) => seen.steps.push(`${want} ${target}`),
    respond: (_, { outcome }) => seen.steps.push(outcome),
    onCutOff: () => seen.steps.push("cut off"),
  });
  registrations.request({ id: ID, device, verb: "setPower", want: "on", target: "a2", timeoutMs: 1_000 }, 0);

  const answer = (...outcomes: DeviceOutcome[]) => {
    for (const outcome of outcomes) registrations.outcome(ID, outcome, 1);
    return seen;
  };
  return { registrations, answer };
}

test("a new key is registered only if the former one is still there", () => {
  assert.deepEqual(unfencing().answer(ON).steps, ["status a1", "on a2"]);
  assert.deepEqual(unfencing().answer(OFF).steps, ["status a1", "cut off", "error"]);
});

test("a crash between a change of the key and its read-back is no cut-off", () => {
  const { memory } = unfencing().answer(ON);
  assert.deepEqual(unfencing(memory).answer(OFF, ON).steps, ["status a1", "status a2", "done"]);
  assert.deepEqual(unfencing(memory).answer(OFF, OFF).steps, ["status a1", "status a2", "cut off", "error"]);
});

test("if the former parameters cannot be read, only a key that is in place with the new ones counts", () => {
  assert.deepEqual(unfencing().answer(FAILURE, ON).steps, ["status a1", "status a2", "done"]);
  assert.deepEqual(unfencing().answer(FAILURE, OFF).steps, ["status a1", "status a2", "error"]);
});

test("an unfencing that is aborted during the reading registers nothing", () => {
  const { registrations, answer } = unfencing();
  registrations.abort(ID);
  assert.deepEqual(answer(ON).steps, ["status a1", "timeout"]);
});

test("a reading after the unfencing counts only for the present key", () => {
  for (const isReplaced of [false, true]) {
    const { registrations, answer } = unfencing(NO_MEMORY);
    answer({ outcome: "done" });
    registrations.request({ id: ID, device, verb: "power", target: "a2", timeoutMs: 1_000 }, 1);
    answer(ON);
    registrations.reread(registrations.deadlineMs ?? 0);

    if (isReplaced) {
      registrations.request({ id: ID, device, verb: "setPower", want: "on", target: "a3", timeoutMs: 1_000 }, 0);
      answer(ON);
    }
    registrations.outcome(ID + 1, OFF, 1);
    assert.equal(answer().steps.includes("cut off"), !isReplaced);
  }
});
