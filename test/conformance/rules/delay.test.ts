// Fence devices that switch with a delay.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentError, defineFenceDevice, Type } from "systole/sdk";
import { conformFenceDevice, createFakeWorld, findingsIn, type ScriptedOrigin } from "systole/sdk/testing";
import { Outlets } from "../../../runtime/testing/devices/outlets.ts";

const ORIGIN = "http://switch.example.net";

interface Case {
  /** `memory`: it answers "off" once after its own command. */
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

function conform({ reads, delayMs, settleTime = "0s" }: Case, edition = 3) {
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
  return conformFenceDevice(driver, { edition, world: () => device(delayMs) });
}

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

test("edition 2 only warns of a driver that does not wait for the switch", async () => {
  const report = await conform({ reads: "memory", delayMs: 0 }, 2);
  assert.deepEqual([findingsIn(report), report.warnings?.map(({ rule }) => rule)], [[], ["waits-for-the-switch"]]);
});
