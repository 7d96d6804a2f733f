// Conformance scenarios for fence devices, each in a new fake world. The main rule: "off" must have been observed.

import { isAgentError } from "../../../errors.ts";
import { createFakeWorld } from "../../fakes.ts";
import { channelOf, type Deed, isQuestion, spellDeed } from "../capability-call.ts";
import { Broken } from "../finding.ts";
import { forEachDeed, saidBy } from "../harness.ts";
import type { Fate } from "../recorded-context.ts";
import type { DeviceRule, Scenario } from "./harness.ts";
import { READING_SCENARIOS } from "./readings.ts";
import { REQUEST_SCENARIOS } from "./requests.ts";

export type { Enter } from "./harness.ts";

const SWITCHING = {
  async "reads-on"(enter) {
    const device = enter();
    for (const when of ["", " when it was asked again"]) {
      const { power, said } = await device.reads();
      if (power === "on") continue;
      throw new Broken("reads-on", `\`power\` ${said} of a machine that is on${when}`, { work: device.spec.power });
    }
  },

  async "off-is-seen"(enter) {
    const device = enter();
    const { call, outcome } = await device.callPower(device.victim);
    const { power } = device.spec;
    if (call.deeds.every(({ name }) => name.startsWith("state.") || name === "sleep"))
      throw new Broken("off-is-seen", `\`power\` answered ${JSON.stringify(outcome.answer)} and asked nobody`, {
        work: power,
      });
    await device.set("off");
    await device.reads();
    const other = enter(device.bench.state);
    const seen = await other.reads();
    if (seen.power === "off")
      throw new Broken(
        "off-is-seen",
        '`power` answered "off" of a machine that is on, because `setPower` had been called for another one',
        { work: power },
      );
  },

  async "switches-off"(enter) {
    const device = enter();
    for (const when of ["", " of a machine that was off already"]) await device.switches("switches-off", "off", when);
  },

  async "switches-no-other"(enter) {
    const device = enter();
    await device.switches("switches-off", "off");
    const power = await device.truthOf(device.bystander);
    if (power !== "on")
      throw new Broken(
        "switches-no-other",
        `after \`setPower\` off of ${device.victim}, ${device.bystander} is ${power}`,
        {
          work: device.spec.setPower,
        },
      );
  },

  async "switches-on"(enter) {
    const device = enter();
    if (device.setup.switchesOn === false) {
      const { outcome } = await device.set("on");
      if (isAgentError(outcome.error) && outcome.error.code === "unimplemented") return;
      const did = "error" in outcome ? `failed: ${saidBy(outcome.error)}` : "reported success";
      throw new Broken("switches-on", `\`setPower\` on ${did}, and the device cannot switch on`, {
        work: device.spec.setPower,
      });
    }
    await device.switches("switches-off", "off");
    for (const when of ["", " of a machine that was on already"]) await device.switches("switches-on", "on", when);
  },
} satisfies Partial<Record<DeviceRule, Scenario>>;

/** Replies of busy or broken devices. None means that a machine is off. */
const STRANGE_TEXTS = ["", "<html><body>The service is offline. Try again later.</body></html>", "{}", "ERROR 17"];

function strange(text: string): (at: number, deed: Deed) => Fate {
  return (_at, deed) =>
    isQuestion(deed) ? { reply: { code: channelOf(deed) === "http" ? 200 : 0, text } } : undefined;
}

const TROUBLE = {
  async "never-guesses-off"(enter) {
    for (const text of STRANGE_TEXTS) {
      const device = enter();
      const { call, outcome } = await device.callPower(device.victim, { fate: strange(text) });
      const asked = call.deeds.find(isQuestion);
      if (outcome.answer === "off" && asked !== undefined)
        throw new Broken(
          "never-guesses-off",
          `\`power\` answered "off" when the device had said ${JSON.stringify(text)}`,
          {
            trace: asked.trace,
            work: device.spec.power,
          },
        );
    }
  },

  async "unreached-is-not-off"(enter) {
    const device = enter();
    const nowhere = { world: createFakeWorld({ dead: true }) };
    const { power, said } = await device.reads(device.victim, nowhere);
    if (power !== "unknown")
      throw new Broken("unreached-is-not-off", `\`power\` ${said} although the device could not be reached`, {
        work: device.spec.power,
      });
    const { outcome } = await device.set("off", nowhere);
    if (!("error" in outcome))
      throw new Broken("unreached-is-not-off", "`setPower` reported success although the device could not be reached", {
        work: device.spec.setPower,
      });
  },

  async "tells-refusals"(enter) {
    await forEachDeed("refuse", async (fate) => {
      const device = enter();
      const ended = await device.set("off", { fate });
      const refused = ended.call.deeds.find((deed, at) => fate(at, deed) !== undefined);
      if ("error" in ended.outcome || refused === undefined) return ended;
      const seen = `\`setPower\` reported success although \`${spellDeed(refused)}\` was refused`;
      if ((await device.truthOf(device.victim)) !== "off")
        throw new Broken("tells-refusals", seen, { trace: refused.trace, work: device.spec.setPower });
      return ended;
    });
  },

  async "can-be-cut-off"(enter) {
    for (const fate of ["cut before", "cut after"] as const) {
      await forEachDeed(fate, async (fateOf) => {
        const device = enter();
        const ended = await device.set("off", { fate: fateOf });
        const at = ended.call.deeds.find((deed, index) => fateOf(index, deed) !== undefined);
        if (at !== undefined)
          await device.switches("can-be-cut-off", "off", ` after one that was cut off at \`${spellDeed(at)}\``);
        return ended;
      });
    }
  },

  async "nothing-after-the-signal"(enter) {
    const device = enter();
    const { power, said } = await device.reads(device.victim, { aborted: true });
    if (power !== "unknown")
      throw new Broken("nothing-after-the-signal", `\`power\` ${said} after its deadline`, { work: device.spec.power });
    const { outcome } = await device.set("off", { aborted: true });
    if (!("error" in outcome))
      throw new Broken("nothing-after-the-signal", "`setPower` reported success after its deadline", {
        work: device.spec.setPower,
      });
    const truth = await device.truthOf(device.victim);
    if (truth !== "on")
      throw new Broken(
        "nothing-after-the-signal",
        `after a \`setPower\` whose signal had fired, the machine is ${truth}`,
        {
          work: device.spec.setPower,
        },
      );
  },
} satisfies Partial<Record<DeviceRule, Scenario>>;

const ABILITIES = {
  async "check-works"(enter) {
    const device = enter();
    const { check } = device.spec;
    if (check === undefined) return;
    await device.bench.succeeds("check-works", "", "check", check, (ctx) => device.spec.check?.(ctx));
    await device.switches("switches-off", "off");
    const when = ` while ${device.victim} was off`;
    await device.bench.succeeds("check-works", when, "check", check, (ctx) => device.spec.check?.(ctx));
    const world = createFakeWorld({ dead: true });
    const { outcome } = await device.bench.call("check", check, (ctx) => device.spec.check?.(ctx), { world });
    if (!("error" in outcome))
      throw new Broken("check-works", "`check` reported success although the device could not be reached", {
        work: check,
      });
  },

  async "lists-what-it-reads"(enter) {
    const device = enter();
    const { list } = device.spec;
    if (list === undefined) return;
    const answer = await device.bench.succeeds("lists-what-it-reads", "", "list", list, (ctx) =>
      device.spec.list?.(ctx),
    );
    for (const entry of Array.isArray(answer) ? answer : []) {
      const target = String(Reflect.get(Object(entry), "target"));
      const { power, said } = await device.reads(target);
      if (power === "unknown")
        throw new Broken("lists-what-it-reads", `\`list\` has "${target}", and \`power\` ${said} of it`, {
          work: list,
        });
    }
  },
} satisfies Partial<Record<DeviceRule, Scenario>>;

/** In the order in which an author should fix failures. */
export const DEVICE_SCENARIOS: Readonly<Partial<Record<DeviceRule, Scenario>>> = {
  ...SWITCHING,
  ...TROUBLE,
  ...READING_SCENARIOS,
  ...REQUEST_SCENARIOS,
  ...ABILITIES,
};
