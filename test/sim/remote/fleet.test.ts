// Tests that an idle cluster grows linearly with its remote nodes. `npm run bench -- remote` measures larger ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf } from "../../../runtime/kernel/cib/size.ts";
import { Fleet } from "./fleet.ts";

const IDLE_MS = 20_000;

async function idleCosts(size: number) {
  const fleet = await Fleet.start(size);
  const { cib } = fleet;
  const traffic = await fleet.measure(IDLE_MS);
  assert.equal(fleet.cib, cib, "an idle cluster writes nothing");

  await fleet.failOver();
  return { ...traffic, cibBytes: bytesOf(cib) };
}

test("four times the remote nodes take four times the traffic and status, and no more heartbeats", async () => {
  const [few, many] = [await idleCosts(4), await idleCosts(16)];
  // Each cost, with the factor by which it may grow.
  for (const [name, most] of [
    ["linkMessages", 4.2],
    ["linkBytes", 4.2],
    ["cibBytes", 4],
    ["datagrams", 1.05],
  ] as const) {
    assert.ok(few[name] > 0 && many[name] <= most * few[name], `${name}: ${few[name]}, then ${many[name]}`);
  }
});
