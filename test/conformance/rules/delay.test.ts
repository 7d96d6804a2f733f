// Tests the conformance kit with fence devices that switch with a delay, or serve one session at a time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentError, defineFenceDevice, Type } from "systole/sdk";
import { conformFenceDevice, createFakeWorld, findingsIn, type ScriptedOrigin } from "systole/sdk/testing";
import { Outlets } from "../../../runtime/testing/devices/outlets.ts";

const ORIGIN = "http://switch.example.net";

interface Case {
  /**
   * What the driver reports: the actual power, the power that was last requested, or from memory its own last command,
   * once.
   */
  readonly reads: "actual" | "desired" | "memory";
  readonly delayMs: number;
  readonly settleTime?: string;
}

function device(delayMs: number) {
  const outlets = new Outlets(["victim", "bystander"]);
  const desired = new Map<string, string>();
  const serve: ScriptedOrigin = ({ url, body }) => {
    const name = url.pathname.slice(1);
    if (!outlets.names.includes(name)) return { status: 404 };
    if ((body === "on" || body === "off") && outlets.switch(name, body)) desired.set(name, body);
    return { text: JSON.stringify({ actual: outlets.actualPower(name), desired: desired.get(name) ?? "on" }) };
  };

  const world = createFakeWorld({ origins: { [ORIGIN]: serve } });
  outlets.delaySwitches(delayMs, world.nowMs);
  return { world, power: (name: string) => outlets.actualPower(name) ?? "on" };
}

function conform({ reads, delayMs, settleTime = "0s" }: Case) {
  const driver = defineFenceDevice({
    name: "case",
    summary: "A switch",
    parameters: Type.Object({}),
    permissions: { net: [`${ORIGIN}/*`] },
    settleTime,
    async power(target, { fetch, state }) {
      const { status, text } = await fetch(`${ORIGIN}/${target}`);
      if (status !== 200) return "unknown";

      const remembered = reads === "memory" ? await state.get(target) : undefined;
      if (remembered !== undefined) await state.remove(target);
      const power: unknown = remembered ?? Object(JSON.parse(text))[reads === "desired" ? reads : "actual"];
      return power === "on" || power === "off" ? power : "unknown";
    },
    async setPower(target, body, { fetch, state }) {
      const { status } = await fetch(`${ORIGIN}/${target}`, { method: "PUT", body });
      if (status !== 200) throw new AgentError("generic", `The switch answered ${status}.`);
      if (reads === "memory") await state.set(target, body);
    },
  });
  return conformFenceDevice(driver, { world: () => device(delayMs) });
}

/** Each driver, with the first rule that it violates. */
const CASES: readonly (readonly [Case, string | undefined])[] = [
  [{ reads: "actual", delayMs: 45_000 }, undefined],
  [{ reads: "desired", delayMs: 2_000 }, "off-is-true"],
  [{ reads: "desired", delayMs: 0 }, "waits-for-the-switch"],
  [{ reads: "memory", delayMs: 2_000 }, "off-is-true"],
  [{ reads: "memory", delayMs: 0 }, "waits-for-the-switch"],
];

for (const [variant, rule] of CASES)
  test(`a driver with ${JSON.stringify(variant)} breaks ${rule ?? "no rule"}`, async () =>
    assert.equal(findingsIn(await conform(variant))[0]?.rule, rule));

test("a machine may run on for the settle time", async () => {
  const { verdicts } = await conform({ reads: "desired", delayMs: 2_000, settleTime: "2s" });
  assert.equal(verdicts.find(({ rule }) => rule === "off-is-true")?.is, "kept");
});

test("a device with one session is free again after each call, also one that was aborted as it connected", async () => {
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  const ask = async ({ tcp }, line: string): Promise<string> => {
    const connection = await tcp.connect({ host: "192.0.2.50", port: 23 });
    await connection.write(encoder.encode(line));
    let reply = "";
    while (!reply.endsWith("\n")) reply += decoder.decode((await connection.read()) ?? assert.fail("It has hung up."));
    if (!/^(on|off)\n$/.test(reply)) throw new AgentError("generic", "The switch refuses.");
    return reply.trim();
  };
  const driver = defineFenceDevice({
    name: "case",
    summary: "A switch",
    parameters: Type.Object({}),
    permissions: { net: ["192.0.2.50:23/tcp"] },
    power: async (target, ctx) => ((await ask(ctx, `read ${target}`)) === "off" ? "off" : "on"),
    setPower: async (target, want, ctx) => void (await ask(ctx, `${want} ${target}`)),
  });

  const world = () => {
    const outlets = new Outlets(["victim", "bystander"]);
    let isBusy = false;
    const serve = async (connection) => {
      if (isBusy) return;
      isBusy = true;
      try {
        for (let bytes = await connection.read(); bytes !== undefined; bytes = await connection.read()) {
          const [verb, name = ""] = decoder.decode(bytes).split(" ");
          if (verb === "on" || verb === "off") outlets.switch(name, verb);
          await connection.write(encoder.encode(`${outlets.actualPower(name) ?? "error"}\n`));
        }
      } finally {
        isBusy = false;
      }
    };
    const power = (name: string) => outlets.actualPower(name) ?? "on";
    return { world: createFakeWorld({ servers: { "192.0.2.50:23": serve } }), power };
  };
  assert.deepEqual(findingsIn(await conformFenceDevice(driver, { world })), []);
});
