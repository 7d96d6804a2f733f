// The `ipmi` driver against a BMC that refuses, is busy, or drops, duplicates and corrupts responses: it names the
// problem, and never reports a false "off".

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Static } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import ipmi from "../../plugins/fence/ipmi/mod.ts";
import { Random } from "../../runtime/sim/random.ts";
import { type BmcOptions, FakeBmc } from "../../runtime/testing/devices/bmc.ts";
import { MUTATIONS, mutated } from "./mutated.ts";

const ADDRESS = "192.0.2.7";
const OTHER = "2001:db8::7";

type Parameters = Static<typeof ipmi.spec.parameters>;
type Wire = (reply: Uint8Array) => readonly Uint8Array[];

const untouched: Wire = (reply) => [reply];

/** A context in which the BMC listens at `ADDRESS`; its responses pass through the wire function. */
function contextWith(bmc: FakeBmc, changes: Partial<Parameters> = {}, wire = untouched) {
  const world = createFakeWorld({ peers: { [`${ADDRESS}:623`]: (bytes) => bmc.receive(bytes).flatMap(wire) } });
  const usual: Parameters = {
    addresses: [ADDRESS, OTHER],
    port: 623,
    username: "admin",
    password: "secret",
    privilege: "operator",
    cipherSuite: "auto",
    answerTimeout: 1_000,
  };
  return world.context({ ...usual, ...changes });
}

const power = async (bmc: FakeBmc, changes?: Partial<Parameters>, wire?: Wire) =>
  await ipmi.spec.power(ADDRESS, contextWith(bmc, changes, wire));
const switchOff = async (bmc: FakeBmc, changes?: Partial<Parameters>, wire?: Wire) =>
  await ipmi.spec.setPower(ADDRESS, "off", contextWith(bmc, changes, wire));

test("each cipher suite works, and only 17 and 3 are chosen automatically", async () => {
  for (const suite of ["0", "1", "2", "3", "17"] as const) {
    const bmc = new FakeBmc({ suites: [suite] });
    await switchOff(bmc, { cipherSuite: suite });
    assert.equal(await power(bmc, { cipherSuite: suite }), "off", `suite ${suite}`);
    assert.equal(bmc.isOpen, false);
    const automatic = new FakeBmc({ suites: [suite], isSilent: true });
    if (["3", "17"].includes(suite)) assert.equal(await power(automatic), "on");
    else await assert.rejects(power(automatic), /does not answer/);
  }
});

test("a BMC reports the UUID of its machine", async () => {
  const { uuid = "" } = (await ipmi.spec.identity?.(ADDRESS, contextWith(new FakeBmc()))) ?? {};
  assert.match(uuid, /^[0-9a-f]{32}$/);
});

test("a BMC with a BMC key needs both the key and the password", async () => {
  const bmc = new FakeBmc({ bmcKey: "key" });
  assert.equal(await power(bmc, { bmcKey: "key" }), "on");
  await assert.rejects(power(new FakeBmc({ bmcKey: "key" })), /refuses the password.*bmcKey/);
});

test("each problem has its own error message", async () => {
  const wrong: readonly (readonly [string, BmcOptions, Partial<Parameters>, RegExp])[] = [
    ["not-configured", {}, { password: "other" }, /refuses the password of "admin"/],
    ["not-configured", {}, { username: "nobody" }, /has no user "nobody"/],
    ["not-configured", { privilege: 2 }, {}, /may not log in as operator/],
    ["not-configured", { suites: ["2"] }, {}, /neither cipher suite 17 nor 3/],
    ["not-configured", { suites: ["3"] }, { cipherSuite: "17" }, /offers no cipher suite 17/],
    ["not-configured", {}, { addresses: [OTHER] }, /pcmk_host_map/],
    ["arguments", {}, { password: "a password of 21 byte" }, /21 bytes.*allows 20/],
    ["arguments", {}, { username: "a name of 17 byte" }, /17 bytes.*allows 16/],
    ["generic", { refusals: [0xc1] }, {}, /refuses the command \(code 0xc1\)/],
    ["generic", { refusals: Array(9).fill(0xc0) }, {}, /busy or starting/],
  ];
  for (const [code, options, changes, message] of wrong)
    await assert.rejects(power(new FakeBmc(options), changes), { code, message });
});

test("a request to a briefly busy BMC is retried", async () => {
  // The completion codes for "busy" and "timeout". In `switched`, 0 is a command to power off.
  const bmc = new FakeBmc({ refusals: [0xc0, 0xc3] });
  await switchOff(bmc);
  assert.deepEqual([bmc.power, bmc.switched], ["off", [0]]);
});

test("the power is switched once, whichever response is lost, duplicated or late", async () => {
  const replies = 6;
  for (let lost = 1; lost <= replies; lost += 1) {
    const bmc = new FakeBmc();
    let seen = 0;
    await switchOff(bmc, {}, (reply) => {
      seen += 1;
      return seen === lost ? [] : [reply];
    }).catch((error: unknown) => assert.fail(`without answer ${lost}: ${String(error)}`));
    assert.equal(bmc.power, "off", `without answer ${lost}`);
    assert.ok(seen >= replies, `only ${seen} answers`);
  }
  const late: Uint8Array[] = [];
  const bmc = new FakeBmc();
  await switchOff(bmc, {}, (reply) => {
    late.push(reply);
    return [...late];
  });
  assert.deepEqual(bmc.switched, [0]);
});

test("a truncated response yields no power state", async () => {
  // Cut off the response to command 0x01, Get Chassis Status, before its data.
  const short = new FakeBmc({
    alter: (message) => (message[5] === 0x01 ? Uint8Array.from([...message.subarray(0, 7), 0]) : message),
  });
  assert.equal(await power(short), "unknown");
});

test(`${MUTATIONS} garbled answers, half of them under a valid seal: no crash and no false "off"`, async () => {
  const random = new Random("ipmi");
  const seen = { on: 0, unknown: 0, refused: 0 };
  for (let run = 0; run < MUTATIONS; run += 1) {
    // Even runs corrupt replies inside the BMC, before it signs them, and odd runs corrupt them on the wire. The first
    // `at` replies stay intact.
    const encrypted = run % 2 === 0;
    const at = random.integer(0, encrypted ? 1 : 5);
    let replies = 0;
    const corrupt = (bytes: Uint8Array): Uint8Array => {
      replies += 1;
      return replies > at ? mutated(bytes, random) : bytes;
    };
    const bmc = new FakeBmc(encrypted ? { alter: corrupt } : {});
    const wire: Wire = encrypted ? untouched : (reply) => [corrupt(reply)];
    const answer = await power(bmc, {}, wire).catch((error: unknown) => {
      assert.ok(error instanceof Error && error.name === "AgentError", `crashed in run ${run}: ${String(error)}`);
      return "refused" as const;
    });
    assert.notEqual(answer, "off", `false in run ${run}`);
    if (answer !== "off") seen[answer] += 1;
  }
  assert.ok(seen.on > 0 && seen.refused > 0, JSON.stringify(seen));
});
