// The `redfish` driver against a BMC that refuses, is busy or returns garbage: it names the problem, and never reports
// a false "off".

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Static } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import redfish from "../../plugins/fence/redfish.ts";
import { Random } from "../../runtime/sim/random.ts";
import { FakeRedfish, type RedfishOptions } from "../../runtime/testing/devices/redfish.ts";
import { MUTATIONS } from "./mutated.ts";

const ADDRESS = "192.0.2.7";

type Parameters = Static<typeof redfish.spec.parameters>;

function contextWith(bmc: FakeRedfish, changes: Partial<Parameters> = {}) {
  const usual = { addresses: [ADDRESS], port: 443, username: "admin", password: "secret", answerTimeout: 8_000 };
  return createFakeWorld({ urls: bmc.urls(`https://${ADDRESS}:443`) }).context({ ...usual, ...changes });
}

const power = async (bmc: FakeRedfish, changes?: Partial<Parameters>, target = ADDRESS) =>
  await redfish.spec.power(target, contextWith(bmc, changes));

test("a session is opened for a BMC that requires one, and closed afterwards", async () => {
  const bmc = new FakeRedfish({ wantsSession: true });
  await redfish.spec.setPower(ADDRESS, "off", contextWith(bmc));
  assert.equal(await power(bmc), "off");
  assert.deepEqual([bmc.resets, bmc.openSessions], [["1 ForceOff"], 0]);
});

test("a wrong password is sent once in each call after the first, and a correct one works again", async () => {
  for (const wantsSession of [false, true]) {
    let heard = 0;
    const bmc = new FakeRedfish({ wantsSession });
    const urls = Object.entries(bmc.urls(`https://${ADDRESS}:443`)).map(([url, answer]) => {
      const counted: typeof answer = (request) => {
        if (request.headers?.["authorization"] !== undefined || request.body?.includes("Password")) heard += 1;
        return answer(request);
      };
      return [url, counted] as const;
    });
    const world = createFakeWorld({ urls: Object.fromEntries(urls) });
    const { params } = contextWith(bmc);
    // Returns how many requests of one call have carried the password.
    const read = async (password: string): Promise<number> => {
      heard = 0;
      const reading = redfish.spec.power(ADDRESS, world.context({ ...params, password }));
      if (password === "secret") assert.equal(await reading, "on");
      else await assert.rejects(reading, /refuses the user "admin" or its password/);
      return heard;
    };
    assert.deepEqual([await read("wrong"), await read("wrong"), await read("wrong")], [2, 1, 1]);
    await read("secret");
    await read("secret");
    assert.equal(await read("secret"), 1);
    assert.equal(bmc.openSessions, 0);
  }
});

test("of several systems, one has to be named", async () => {
  const bmc = new FakeRedfish({ systems: ["Blade1", "Blade2"] });
  await assert.rejects(power(bmc), /has 2 systems.*Blade1, Blade2/);
  await assert.rejects(power(bmc, {}, `${ADDRESS}/Blade3`), /has no system "Blade3"/);
  await redfish.spec.setPower(`${ADDRESS}/Blade2`, "off", contextWith(bmc));
  assert.deepEqual(
    bmc.outlets.names.map((name) => [name, bmc.outlets.actualPower(name)]),
    [
      ["Blade1", "on"],
      ["Blade2", "off"],
    ],
  );
});

test("a BMC reports the identity of its machine, and its system is looked up once", async () => {
  const requested: string[] = [];
  const bmc = new FakeRedfish();
  const urls = Object.entries(bmc.urls(`https://${ADDRESS}:443`)).map(([url, answer]) => {
    const heard: typeof answer = (request) => {
      requested.push(new URL(url).pathname);
      return answer(request);
    };
    return [url, heard] as const;
  });
  const world = createFakeWorld({ urls: Object.fromEntries(urls) });
  const { params } = contextWith(bmc);
  const identity = await redfish.spec.identity?.(ADDRESS, world.context(params));
  assert.deepEqual(identity, { uuid: "4c4c4544-0051-3010-8052-b4c04f4e3132" });
  assert.equal(await redfish.spec.power(ADDRESS, world.context(params)), "on");
  const system = "/redfish/v1/Systems/1";
  assert.deepEqual(requested, ["/redfish/v1/Systems", system, system]);
});

test("each problem has its own error message", async () => {
  let busy = 2;
  const briefly: RedfishOptions = { alter: (answer) => (--busy >= 0 ? { status: 503 } : answer) };
  assert.equal(await power(new FakeRedfish(briefly)), "on");
  const wrong: readonly (readonly [string, RedfishOptions, Partial<Parameters>, RegExp])[] = [
    ["not-configured", {}, { password: "other" }, /refuses the user "admin" or its password/],
    ["not-configured", { alter: () => ({ status: 403 }) }, {}, /role Operator/],
    ["not-configured", {}, { addresses: ["192.0.2.8"] }, /pcmk_host_map/],
    ["generic", { alter: () => ({ status: 503 }) }, {}, /busy or starting/],
    ["generic", { alter: () => ({ status: 500, text: "no" }) }, {}, /answered 500: no/],
    ["generic", { alter: () => ({ text: "<html>" }) }, {}, /not Redfish/],
  ];
  for (const [code, options, changes, message] of wrong)
    await assert.rejects(power(new FakeRedfish(options), changes), { code, message });
  const weak = new FakeRedfish({ resets: ["PushPowerButton"] });
  await assert.rejects(async () => await redfish.spec.setPower(ADDRESS, "off", contextWith(weak)), /cannot switch/);
});

test("transitional power states are neither on nor off", async () => {
  for (const state of ["PoweringOff", "PoweringOn", "Paused", "off", "", "toString"]) {
    const bmc = new FakeRedfish();
    bmc.says.set("1", state);
    assert.equal(await power(bmc), "unknown", state);
  }
});

test(`${MUTATIONS} garbled answers: no crash and no false "off"`, async () => {
  const random = new Random("redfish");
  const seen = { on: 0, unknown: 0, refused: 0 };
  for (let run = 0; run < MUTATIONS; run += 1) {
    const alter: RedfishOptions["alter"] = ({ text = "", ...rest }) => {
      const at = random.integer(0, text.length);
      const put = random.chance(0.5) ? String.fromCharCode(random.integer(32, 126)) : "";
      return { ...rest, text: text.slice(0, at) + put + text.slice(at + random.integer(0, 4)) };
    };
    const answer = await power(new FakeRedfish({ alter })).catch((error: unknown) => {
      assert.ok(error instanceof Error && error.name === "AgentError", `crashed in run ${run}: ${String(error)}`);
      return "refused" as const;
    });
    assert.notEqual(answer, "off", `false in run ${run}`);
    if (answer !== "off") seen[answer] += 1;
  }
  assert.ok(seen.on > 0 && seen.refused > 0, JSON.stringify(seen));
});
