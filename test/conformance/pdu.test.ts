// The `pdu` driver against every supported model, and against lost or corrupted responses: it switches the intended
// outlet, and never reports a false "off".

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Static } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import { MODELS } from "../../plugins/fence/pdu/models.ts";
import pdu from "../../plugins/fence/pdu.ts";
import { Random } from "../../runtime/sim/random.ts";
import { FakePdu } from "../../runtime/testing/devices/pdu.ts";
import { MUTATIONS, mutated } from "./mutated.ts";

const ADDRESS = "192.0.2.20";
const USER = {
  name: "fencing",
  password: "password",
  hash: "sha1",
  privacyPassword: undefined,
  cipher: "aes",
} as const;
const COMMUNITY = { community: "private" };
const LOGIN = { username: USER.name, password: USER.password };

/** What the network makes of a reply: the datagrams that reach the driver. */
type Wire = (reply: Uint8Array) => readonly Uint8Array[];

function contextWith(
  device: FakePdu,
  login: typeof COMMUNITY | typeof LOGIN = COMMUNITY,
  wire: Wire = (reply) => [reply],
) {
  const world = createFakeWorld({ peers: { [`${ADDRESS}:161`]: (bytes) => device.receive(bytes).flatMap(wire) } });
  const usual = { address: ADDRESS, port: 161, version: "1", answerTimeout: 1_000 } as const;
  const protocols = { authProtocol: "sha1", privacyProtocol: "aes" } as const;
  return world.context<Static<typeof pdu.spec.parameters>>({ ...usual, ...protocols, ...login });
}

test("each model is detected, and the intended outlets are switched", async () => {
  for (const [model, { mib }] of MODELS.entries()) {
    const device = new FakePdu({ model });
    for (const target of ["3", "outlet3"]) {
      for (const want of ["off", "on"] as const) {
        await pdu.spec.setPower(target, want, contextWith(device));
        assert.deepEqual(device.powers, ["on", "on", want, "on"], `${target} of ${mib}`);
        assert.equal(await pdu.spec.power(target, contextWith(device)), want, mib);
      }
    }
  }
});

test("an outlet that draws power is not off", async () => {
  for (const [model, { mib, watts }] of MODELS.entries()) {
    if (watts === undefined) continue;
    const device = new FakePdu({ model, watts: [0, 185] });
    await pdu.spec.setPower("1,2", "off", contextWith(device));

    assert.equal(await pdu.spec.power("1", contextWith(device)), "off", mib);
    await assert.rejects(pdu.spec.power("1,2", contextWith(device)), /185 W/, mib);
  }
});

test("a user authenticates with its passwords, also right after the PDU has booted", async () => {
  for (const hasStarted of [false, true]) {
    const device = new FakePdu({ hasStarted }, USER);
    await pdu.spec.setPower("1", "off", contextWith(device, LOGIN));
    assert.equal(await pdu.spec.power("1", contextWith(device, LOGIN)), "off");
  }
});

test("a name that two outlets share is refused", async () => {
  const device = new FakePdu({ names: ["web", "db", "db", ""] });
  await assert.rejects(
    async () => await pdu.spec.setPower("db", "off", contextWith(device)),
    /2 outlets.*numbers instead: 2,3/,
  );
  await assert.rejects(async () => await pdu.spec.setPower("", "off", contextWith(device)), /names no outlet/);
  assert.deepEqual(device.powers, ["on", "on", "on", "on"]);
});

test(`${MUTATIONS} garbled answers, half of them under a valid seal: no crash and no false "off"`, async () => {
  const random = new Random("pdu");
  const seen = { on: 0, unknown: 0, refused: 0 };
  let alter = (bytes: Uint8Array) => bytes;
  const encrypting = new FakePdu({ alter: (bytes) => alter(bytes) }, USER);
  const open = new FakePdu();
  for (let run = 0; run < MUTATIONS; run += 1) {
    // The first `at` replies stay intact. Even runs corrupt the later ones inside the PDU, before it signs them, and
    // odd runs corrupt them on the wire.
    const at = random.integer(0, 3);
    let replies = 0;
    const corrupt = (bytes: Uint8Array): Uint8Array => {
      replies += 1;
      return replies > at ? mutated(bytes, random) : bytes;
    };
    alter = corrupt;
    const context =
      run % 2 === 0 ? contextWith(encrypting, LOGIN) : contextWith(open, COMMUNITY, (reply) => [corrupt(reply)]);
    const answer = await Promise.resolve(pdu.spec.power("2", context)).catch((error: unknown) => {
      assert.ok(error instanceof Error && error.name === "AgentError", `crashed in run ${run}: ${String(error)}`);
      return "refused" as const;
    });
    assert.notEqual(answer, "off", `false in run ${run}`);
    if (answer !== "off") seen[answer] += 1;
  }
  assert.ok(seen.on > 0 && seen.refused > 0, JSON.stringify(seen));
});
