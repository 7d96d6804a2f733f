// Scenarios for the replies that a real device gives and a script does not: warnings and pieces.

import { messageOf } from "../harness.ts";
import { checkVariation, type LifeCycle } from "../variations.ts";
import { type DeviceFactory, type DeviceRule, MAXIMUM_READS, type Scenario } from "./harness.ts";

function lifeCycleOf(enter: DeviceFactory): LifeCycle {
  return async (fault) => {
    const device = enter();
    const { spec, victim } = device;
    const options = { fault, isTrial: true };

    const before = await device.readPower(victim, options);
    if (before.power !== "on") return { seen: `\`power\` ${before.message} of a machine that is on`, work: spec.power };

    const { outcome } = await device.callSetPower(victim, "off", options);
    if ("error" in outcome) return { seen: `\`setPower\` failed: ${messageOf(outcome.error)}`, work: spec.setPower };

    let after = await device.readPower(victim, options);
    for (let read = 1; read < MAXIMUM_READS && after.power !== "off"; read += 1)
      after = await device.readPower(victim, options);
    if (after.power === "off") return undefined;
    return { seen: `\`power\` ${after.message} after \`setPower\` off`, work: spec.power };
  };
}

export const REPLY_SCENARIOS = {
  "ignores-warnings": (enter) => checkVariation("ignores-warnings", lifeCycleOf(enter)),
  "reads-whole-replies": (enter) => checkVariation("reads-whole-replies", lifeCycleOf(enter)),
} satisfies Partial<Record<DeviceRule, Scenario>>;
