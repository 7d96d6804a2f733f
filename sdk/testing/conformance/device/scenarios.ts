// Conformance scenarios for fence devices, each in a new fake world. The main rule: "off" must have been observed.
//
// The victim is the machine that a scenario switches. The bystander is a second machine, which must stay on.

import { isAgentError } from "../../../errors.ts";
import type { FenceDeviceSpec } from "../../../fence-device.ts";
import { createFakeWorld } from "../../fakes.ts";
import { type CapabilityCall, channelOf, formatCall, hasReplyCode } from "../capability-call.ts";
import { recordEvidence, violation, withoutEvidence } from "../evidence.ts";
import { Advice, NotChecked } from "../finding.ts";
import { type KitContext, messageOf, withEachFault } from "../harness.ts";
import type { Fault } from "../recorded-context.ts";
import type { Check } from "../report.ts";
import { checkVariation, type LifeCycle } from "../variations.ts";
import { DELAY_SCENARIOS } from "./delay.ts";
import type { DeviceFactory, Scenarios } from "./harness.ts";
import { GARBAGE_REPLIES } from "./invented-replies.ts";
import { OUTLET_SCENARIOS } from "./outlets.ts";
import { READING_SCENARIOS } from "./readings.ts";
import { REPLY_FAULT_SCENARIOS } from "./reply-faults.ts";
import { REQUEST_SCENARIOS } from "./requests.ts";

const SWITCHING = {
  async "reads-on"(enter) {
    const device = enter();
    for (const when of ["", " when it was called again"]) {
      const { power, message } = await device.readPower();
      if (power === "on") continue;
      throw violation(`\`power\` ${message} of a machine that is on${when}`, device.spec.power);
    }
  },

  async "off-is-seen"(enter) {
    const device = enter();
    const { call, outcome } = await device.callPower(device.victim);
    const { power } = device.spec;
    if (call.requests.every(({ name }) => name.startsWith("state.") || name === "sleep"))
      throw violation(`\`power\` returned ${JSON.stringify(outcome.answer)} without querying the device`, power);

    await device.set("off");
    await device.readPower();
    // A new world, in which the victim is on, with the `ctx.state` of the world in which it was switched off.
    const other = enter(device.harness.state);
    const seen = await other.readPower();
    if (seen.power === "off")
      throw violation(
        '`power` returned "off" of a machine that is on, because `setPower` had been called for another one',
        power,
      );
  },

  async "switches-off"(enter) {
    const device = enter();
    for (const when of ["", " of a machine that was off already"])
      await device.expectSwitch("switches-off", "off", when);
  },

  async "switches-no-other"(enter) {
    const device = enter();
    await device.expectSwitch("switches-off", "off");
    const power = await device.actualPower(device.bystander);
    if (power !== "on")
      throw violation(
        `after \`setPower\` off of ${device.victim}, ${device.bystander} is ${power}`,
        device.spec.setPower,
      );
  },

  async "switches-on"(enter) {
    const device = enter();
    if (device.setup.switchesOn === false) {
      const { outcome } = await device.set("on");
      if (isAgentError(outcome.error) && outcome.error.code === "unimplemented") return;
      const did = "error" in outcome ? `failed: ${messageOf(outcome.error)}` : "reported success";
      throw violation(`\`setPower\` on ${did}, and the device cannot switch on`, device.spec.setPower);
    }
    await device.expectSwitch("switches-off", "off");
    for (const when of ["", " of a machine that was on already"]) await device.expectSwitch("switches-on", "on", when);
  },
} satisfies Scenarios;

function garbageReply(text: string): (at: number, request: CapabilityCall) => Fault {
  return (_at, request) =>
    hasReplyCode(request) ? { reply: { code: channelOf(request) === "http" ? 200 : 0, text } } : undefined;
}

function faultedSwitches(enter: DeviceFactory, injected: Fault) {
  return withEachFault(injected, enter, (device, fault) => device.set("off", { fault }));
}

const FAULTS = {
  async "never-guesses-off"(enter) {
    for (const text of GARBAGE_REPLIES) {
      const device = enter();
      const { call, outcome } = await device.callPower(device.victim, { fault: garbageReply(text) });
      const sent = call.requests.find(hasReplyCode);
      if (outcome.answer === "off" && sent !== undefined)
        throw violation(
          `\`power\` returned "off" when the device had said ${JSON.stringify(text)}`,
          sent.trace,
          device.spec.power,
        );
    }
  },

  async "unreached-is-not-off"(enter) {
    const device = enter();
    const nowhere = { world: createFakeWorld({ dead: true }) };
    const { power, message } = await device.readPower(device.victim, nowhere);
    if (power !== "unknown")
      throw violation(`\`power\` ${message} although the device could not be reached`, device.spec.power);
    const { outcome, call } = await device.set("off", nowhere);
    if (call.requests.some(({ error }) => error !== undefined)) recordEvidence();
    if (!("error" in outcome)) throw device.hiddenRefusal("the device could not be reached");
  },

  async "tells-refusals"(enter) {
    for await (const { subject: device, outcome, request } of faultedSwitches(enter, "refuse")) {
      // The refused request may have been optional.
      if ("error" in outcome || (await device.reaches("off"))) continue;
      throw device.hiddenRefusal(`\`${formatCall(request)}\` was refused`, request.trace);
    }
  },

  async "can-be-cut-off"(enter) {
    for (const fault of ["cut before", "cut after"] as const) {
      for await (const { subject: device, request } of faultedSwitches(enter, fault))
        await device.expectSwitch("can-be-cut-off", "off", ` after one that was aborted at \`${formatCall(request)}\``);
    }
  },

  async "nothing-after-the-signal"(enter) {
    const device = enter();
    const { power, message } = await device.readPower(device.victim, { aborted: true });
    if (power !== "unknown") throw violation(`\`power\` ${message} after its deadline`, device.spec.power);
    const { outcome } = await device.set("off", { aborted: true });
    if (!("error" in outcome)) throw violation("`setPower` reported success after its deadline", device.spec.setPower);
    const truth = await device.actualPower(device.victim);
    if (truth !== "on")
      throw violation(`after a \`setPower\` whose signal had fired, the machine is ${truth}`, device.spec.setPower);
  },
} satisfies Scenarios;

const OPTIONAL_FEATURES = {
  async "check-works"(enter) {
    const device = enter();
    const { check } = device.spec;
    if (check === undefined) return;
    const invoke = (ctx: KitContext) => device.spec.check?.(ctx);
    await device.harness.expectSuccess("check-works", "", "check", check, invoke);
    await device.expectSwitch("switches-off", "off");
    const when = ` while ${device.victim} was off`;
    await device.harness.expectSuccess("check-works", when, "check", check, invoke);

    const world = createFakeWorld({ dead: true });
    const { outcome } = await device.harness.call("check", check, invoke, { world });
    if (!("error" in outcome))
      throw violation("`check` reported success although the device could not be reached", check);

    recordEvidence();

    // Only advice: the device has responded.
    const fault = (_at: number, request: CapabilityCall): Fault =>
      channelOf(request) === "http" ? { reply: { code: 401, text: "Unauthorized" } } : undefined;
    const refused = await device.harness.call("check", check, invoke, { fault, isTrial: true });
    const request = refused.call.requests.find((sent) => channelOf(sent) === "http");
    if (request !== undefined && !("error" in refused.outcome))
      throw new Advice(
        `\`check\` reported success when \`${formatCall(request)}\` answered with status 401. Check the status, or an expired password shows only when a fence fails.`,
      );
  },

  async "lists-what-it-reads"(enter) {
    const device = enter();
    const { list } = device.spec;
    if (list === undefined) return;
    const answer = await device.harness.expectSuccess("lists-what-it-reads", "", "list", list, (ctx) =>
      device.spec.list?.(ctx),
    );
    for (const entry of Array.isArray(answer) ? answer : []) {
      const target = String(Reflect.get(Object(entry), "target"));
      const { power, message } = await device.readPower(target);
      recordEvidence();
      if (power === "unknown") throw violation(`\`list\` has "${target}", and \`power\` ${message} of it`, list);
    }
  },
} satisfies Scenarios;

function lifeCycleOf(enter: DeviceFactory): LifeCycle {
  return async (fault) => {
    const device = enter();
    const { spec, victim } = device;
    const options = { fault, isTrial: true };

    const before = await device.readPower(victim, options);
    if (before.power !== "on") return { seen: `\`power\` ${before.message} of a machine that is on`, work: spec.power };

    const { outcome } = await device.callSetPower(victim, "off", options);
    if ("error" in outcome) return { seen: `\`setPower\` failed: ${messageOf(outcome.error)}`, work: spec.setPower };

    const after = await device.pollPower("off", options);
    if (after.power === "off") return undefined;
    return { seen: `\`power\` ${after.message} after \`setPower\` off`, work: spec.power };
  };
}

/** Scenarios for what a real device does and a scripted one does not: it prints warnings, and replies in pieces. */
const REPLY_SCENARIOS = {
  "ignores-warnings": (enter) => checkVariation("ignores-warnings", lifeCycleOf(enter)),
  "reads-whole-replies": (enter) => checkVariation("reads-whole-replies", lifeCycleOf(enter)),
} satisfies Scenarios;

/** In the order in which an author should fix failures. */
const BASIC_SCENARIOS: Scenarios = {
  ...SWITCHING,
  ...FAULTS,
  ...READING_SCENARIOS,
  ...REQUEST_SCENARIOS,
  ...REPLY_SCENARIOS,
  ...OPTIONAL_FEATURES,
};

/**
 * Rules that count as checked only through REPLY_FAULT_SCENARIOS. The faults of the basic scenarios may already end the
 * call at its login or connect, before the driver has parsed a reply.
 */
const REPLY_RULES = ["never-guesses-off", "error-is-not-off", "paused-is-not-off", "tells-refusals"];

/**
 * Matches a UUID that the reply labels as such, because request ids have the same form. A UUID of only zeros or only Fs
 * is unset, and does not match.
 */
const NAMED_UUID = /\buuid\W+(?![0-]{36}|[f-]{36})[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/i;

/** The scenario for `identity`, by which a node detects a target that belongs to another machine. */
const IDENTITY_SCENARIOS = {
  async "identifies-the-machine"(enter) {
    const { spec, harness, victim, truth } = enter();
    const { identity } = spec;
    if (identity === undefined) return;

    const { call, outcome } = await harness.call("identity", identity, (ctx) => spec.identity?.(victim, ctx));
    if ("error" in outcome) throw new NotChecked(`\`identity\` fails in this world: ${messageOf(outcome.error)}`);

    for (const [name, known] of Object.entries(truth?.identity?.(victim) ?? {})) {
      const reported: unknown = Reflect.get(Object(outcome.answer), name);
      if (reported !== known)
        throw violation(`\`identity\` returned the ${name} ${reported}, and not ${known}`, identity);
    }
    if (["uuid", "hostName"].some((name) => Reflect.get(Object(outcome.answer), name))) return recordEvidence();

    const request = call.requests.find(({ reply }) => NAMED_UUID.test(reply?.text ?? ""));
    if (request === undefined) return;

    const seen = `\`identity\` returned neither \`uuid\` nor \`hostName\`, although \`${formatCall(request)}\` answered with a UUID`;
    throw violation(seen, identity);
  },
} satisfies Scenarios;

export function deviceChecks(spec: FenceDeviceSpec, enter: DeviceFactory): Check[] {
  const checksOf = (scenarios: Scenarios): Check[] =>
    Object.entries(scenarios).map(([rule, scenario]) => [rule, async () => void (await scenario(enter))]);
  const basic = checksOf(BASIC_SCENARIOS).map(
    ([rule, prove]): Check => [rule, REPLY_RULES.includes(rule) ? () => withoutEvidence(prove) : prove],
  );
  const further = { ...REPLY_FAULT_SCENARIOS, ...OUTLET_SCENARIOS, ...(spec.identity && IDENTITY_SCENARIOS) };
  return [...basic, ...checksOf(further), ...checksOf(DELAY_SCENARIOS)];
}
