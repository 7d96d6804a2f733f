// No command creates a cycle of orders, and no wait succeeds while one blocks actions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultyCluster, serve } from "./simulated-node.ts";

const services = (...ids: string[]) =>
  ids.map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`).join("");
const order = (first: string, next: string) => `<rsc_order id="${first}-${next}" first="${first}" then="${next}"/>`;
const GROUP = `<group id="g">${services("g1", "g2")}</group>`;
const AROUND_A = order("g1", "a") + order("a", "g2");

test("a command that closes a cycle is refused", async (t) => {
  const cluster = new FaultyCluster(GROUP + services("a", "b"), AROUND_A + order("b", "a"));
  const run = await serve(t, cluster);
  for (const command of [
    "resource group x a b",
    "resource group g b",
    "resource clone g",
    "constraint add g2 before b",
  ]) {
    for (const flag of ["--plan", "--wait"]) {
      const { out } = await run(`${command} ${flag} --json`);
      assert.equal(JSON.parse(out).error?.code, "circle", command);
    }
  }
  assert.equal((await run("resource group x b a")).code, 0);
});

test("a cycle that exists fails the wait, and can be removed", async (t) => {
  const run = await serve(t, new FaultyCluster(`<clone id="gs">${GROUP}</clone>${services("a", "b")}`, AROUND_A));
  const { code, err } = await run("property set batch-limit 10 --wait");
  assert.equal(code, 1);
  assert.match(err, /g1-a/);
  assert.equal((await run("resource delete b")).code, 0);
  assert.equal((await run("constraint remove a-g2 --wait")).code, 0);
});
