// Runs the conformance rules for fence devices, and tests of this device's own behavior.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, type ScriptedFetch, testFenceDevice } from "systole/sdk/testing";
import device from "./example-device.ts";

// On loopback, because `fetch` is the real one if this file runs without the flags of `npm test`.
const parameters = { url: "https://127.0.0.1:8443", password: "secret" };

/** A fake HTTP power switch with two plugs. `power` gives the kit the actual state, so it need not trust the device. */
function fakeSwitch() {
  const plugs = new Map([
    ["victim", "on"],
    ["bystander", "on"],
  ]);
  const plug =
    (name: string): ScriptedFetch =>
    ({ method, body = "", headers }) => {
      if (headers?.["authorization"] !== "Bearer secret") return { status: 401 };
      if (method === "PUT") plugs.set(name, body);
      return { text: plugs.get(name) ?? "" };
    };
  const urls = Object.fromEntries([...plugs.keys()].map((name) => [`${parameters.url}/plugs/${name}`, plug(name)]));
  const power = (target: string): "on" | "off" => (plugs.get(target) === "off" ? "off" : "on");
  return { world: createFakeWorld({ urls }), power };
}

testFenceDevice(device, { edition: 2, parameters, world: fakeSwitch });

test("a wrong password is an error, never a reading", async () => {
  const context = fakeSwitch().world.context({ ...parameters, password: "wrong" });
  await assert.rejects(device.spec.power("victim", context), /answered 401/);
});
