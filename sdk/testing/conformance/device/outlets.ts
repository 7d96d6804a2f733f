// Scenarios for a driver that reads or switches the wrong outlet.
//
// The victim and the bystander are the two machines of the fake device. Both are on at first.

import { violation } from "../evidence.ts";
import { mentions } from "../names.ts";
import type { Scenarios } from "./harness.ts";
import { unknownTargets } from "./readings.ts";

export const OUTLET_SCENARIOS = {
  async "off-is-true"(enter) {
    const { victim, bystander, truth } = enter();
    // A target such as "1,2" is a machine with two power supplies. It keeps running if only one of them is off.
    const supplies = truth !== undefined && victim.includes(",") ? victim.split(",") : [];
    // Each pair is the target that is read, and the other one that is switched off.
    const pairs = [[bystander, victim] as const, ...[bystander, ...supplies].map((other) => [victim, other] as const)];

    for (const [target, other] of pairs) {
      const device = enter();
      await device.callSetPower(other, "off", { isTrial: true });
      await device.pollPower("off", { isTrial: true }, other);
      if ((await device.readPower(target)).power !== "off" || device.truth?.power(target) === "off") continue;
      const seen = `\`power\` returned "off" for "${target}" when only "${other}" had been switched off`;
      throw violation(seen, device.spec.power);
    }
  },

  async "switches-no-other"(enter) {
    const model = enter();
    for (const target of [model.bystander, ...unknownTargets(model)]) {
      const device = enter();
      await device.set("off", { isTrial: true }, target);
      for (const other of [device.victim, device.bystander].filter((name) => name !== target)) {
        if ((await device.actualPower(other)) !== "off") continue;
        const seen = `after \`setPower\` off of ${target}, ${other} is off`;
        throw violation(seen, device.spec.setPower);
      }
    }
  },

  async "unknown-target-is-not-off"(enter) {
    const device = enter();
    await device.set("off", { isTrial: true }, device.bystander);
    await device.expectSwitch("switches-off", "off");

    for (const target of unknownTargets(device)) {
      // A target that reads as off even in a fresh world is judged by the scenario of the same name in readings.ts.
      if ((await enter().readPower(target, { isTrial: true })).power === "off") continue;

      const { outcome, call } = await device.callPower(target, { isTrial: true });
      if (outcome.answer !== "off" || call.requests.some((request) => mentions(request, target))) continue;
      const seen = `\`power\` returned "off" for "${target}", which the device does not have, when other machines were off`;
      throw violation(seen, device.spec.power);
    }
  },
} satisfies Scenarios;
