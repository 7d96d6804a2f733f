// Helpers shared by fence drivers, which decide when "off" can be trusted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Power, powerOfAll, readOffTwice } from "../../../sdk/mod.ts";

test("a machine is off when none of its supplies has power; an unknown state is not off", () => {
  const powers: readonly (readonly [Power, readonly Power[]])[] = [
    ["off", ["off", "off"]],
    ["on", ["off", "on", "unknown"]],
    ["unknown", ["off", "unknown"]],
    ["unknown", []],
  ];
  for (const [all, each] of powers) assert.equal(powerOfAll(each), all);
});

test('"off" needs a second reading, and any other state is accepted at once', async () => {
  // Returns the result, and how many of the device's `answers` were left unread.
  const read = async (...answers: Power[]): Promise<readonly [Power, number]> => {
    const power = await readOffTwice(async () => answers.shift() ?? "unknown");
    return [power, answers.length];
  };
  assert.deepEqual(await read("off", "off", "on"), ["off", 1]);
  assert.deepEqual(await read("off", "on"), ["unknown", 0]);
  assert.deepEqual(await read("on", "off"), ["on", 1]);
});
