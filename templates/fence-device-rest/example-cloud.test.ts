// Runs the conformance rules for fence devices, and tests of this device's own behavior. No real request is sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, type ScriptedFetch, testFenceDevice } from "systole/sdk/testing";
import { createMock, TOKEN } from "./example-cloud.mock.ts";
import device from "./example-cloud.ts";

// On loopback, because `fetch` is the real one if this file runs without the flags of `npm test`.
const parameters = { url: "https://127.0.0.1:8443", token: TOKEN };

/** A fake world with the mock. `power` gives the kit the actual state, so it need not trust the device. */
function provider(names = ["victim-2", "victim", "bystander"]) {
  const { servers, answer } = createMock(names);
  const paths = ["/v1/servers", ...servers.map(({ id }) => `/v1/servers/${id}/power`)];
  const urls: Record<string, ScriptedFetch> = {};
  for (const path of paths) urls[`${parameters.url}${path}`] = (request) => answer(path, request);
  const named = (target: string) => servers.filter(({ name }) => name === target);
  const power = (target: string): "on" | "off" =>
    named(target).every(({ status }) => status === "off") ? "off" : "on";
  // List every state of your provider that could be mistaken for "off".
  const unsafeStates = {
    paused(target: string) {
      for (const server of named(target)) server.status = "paused";
    },
    "another server with its name is off": (name: string) => servers.unshift({ id: "srv-0", name, status: "off" }),
  };
  return { world: createFakeWorld({ urls }), power, unsafeStates, servers };
}

testFenceDevice(device, { edition: 3, parameters, world: provider });

test("a paused machine is not off", async () => {
  const { world, servers } = provider();
  for (const server of servers) server.status = "paused";
  assert.equal(await device.spec.power("victim", world.context(parameters)), "unknown");
});

test("of two servers with one name, neither is switched", async () => {
  const { world, power } = provider(["victim", "victim"]);
  await assert.rejects(device.spec.setPower("victim", "off", world.context(parameters)), /Several servers/);
  assert.equal(power("victim"), "on");
});
