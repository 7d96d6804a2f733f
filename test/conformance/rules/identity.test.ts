// Tests the conformance kit's rule that a fence driver's `identity` returns the UUID that its device reports.
//
// A rule's verdict is "kept" (passed), "broken" or "unchecked".

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFenceDevice, Type } from "systole/sdk";
import { conformFenceDevice, createFakeWorld } from "systole/sdk/testing";

const UUID = "4c4c4544-0051-3010-8052-b4c04f4e3132";

/** The verdict on a driver that reads the lower-case member `uuid`, when its device returns this description. */
async function verdictFor(description: object) {
  const device = defineFenceDevice({
    name: "case",
    summary: "Identifies its machines",
    parameters: Type.Object({}),
    permissions: { run: ["ctl"] },
    async power(target, { run }) {
      const { stdout } = await run("ctl", ["state", target]);
      return stdout === "on" || stdout === "off" ? stdout : "unknown";
    },
    setPower: async (target, want, { run }) => void (await run("ctl", [want, target])),
    identity: async (target, { run }) => ({ uuid: JSON.parse((await run("ctl", ["describe", target])).stdout).uuid }),
  });

  function world() {
    const states = new Map<string, string>();
    const ctl = ([verb = "", target = ""]: readonly string[]) => {
      if (verb === "on" || verb === "off") states.set(target, verb);
      return { stdout: verb === "describe" ? JSON.stringify(description) : (states.get(target) ?? "on") };
    };
    return createFakeWorld({ commands: { ctl } });
  }

  const { verdicts } = await conformFenceDevice(device, { world });
  return verdicts.find(({ rule }) => rule === "identifies-the-machine")?.is;
}

for (const [title, description, verdict] of [
  ["a returned UUID passes", { uuid: UUID }, "kept"],
  ["an overlooked UUID fails", { UUID }, "broken"],
  ["a request id or an unset UUID may be ignored", { request: UUID, UUID: UUID.replace(/\w/g, "0") }, "unchecked"],
] as const) {
  test(title, async () => assert.equal(await verdictFor(description), verdict));
}
