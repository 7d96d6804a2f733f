// The scenario for a device that has accepted a command, and has not carried it out yet.

import { isDeepStrictEqual } from "node:util";
import { type CapabilityCall, formatCall, serializeRequest } from "../capability-call.ts";
import { violation } from "../evidence.ts";
import type { FaultInjector } from "../recorded-context.ts";
import type { DeviceFactory, Scenarios } from "./harness.ts";

/** The names of members that hold what a device was told to do. */
const COMMANDED = /desired|commanded|requested|wanted|intended|^target[-_]?(power|stat)/i;

function parsed(text: string | undefined): unknown {
  try {
    return JSON.parse(text ?? "");
  } catch {
    return undefined;
  }
}

/** The reply for "on", with the commanded state of the reply for "off". */
function commandedOff(on: unknown, off: unknown): unknown {
  if (typeof on !== "object" || on === null) return on;

  const members = Object.entries(on).map(([name, value]) => {
    const other: unknown = Reflect.get(Object(off), name);
    return [name, COMMANDED.test(name) ? (other ?? value) : commandedOff(value, other)] as const;
  });
  return Array.isArray(on) ? members.map(([, value]) => value) : Object.fromEntries(members);
}

/**
 * Checks that `power` does not return "off" merely because `setPower` was called. The command goes to a twin of the
 * device, so the device itself stays on however long the driver waits.
 */
async function expectNoMemory(enter: DeviceFactory): Promise<void> {
  const device = enter();
  const reads = (await enter().callPower(device.victim)).call.requests.map(serializeRequest);
  const { call } = await device.callSetPower(device.victim, "off", { world: enter().harness.world, isTrial: true });

  // A `setPower` that has read "off" itself may hand that reading to the next `power`.
  const last = call.requests.findLast(({ name }) => !name.startsWith("state."));
  if (last !== undefined && reads.includes(serializeRequest(last))) await device.readPower();

  if ((await device.pollPower("off", { isTrial: true })).power !== "off") return;

  throw violation(
    'after `setPower` off, `power` returned "off" although the device still reported "on"',
    device.spec.power,
  );
}

/** Checks that `power` reads the actual state, if the device's JSON reply also has a commanded state. */
async function expectActualState(enter: DeviceFactory): Promise<void> {
  const model = enter();
  await model.expectSwitch("switches-off", "off");
  const { requests } = (await model.callPower(model.victim)).call;

  let pending: { readonly request: CapabilityCall; readonly text: string } | undefined;
  const fault: FaultInjector = (_at, request) => ({
    rewrite(reply) {
      const on = parsed(reply.text);
      const off = parsed(requests.find((other) => serializeRequest(other) === serializeRequest(request))?.reply?.text);
      const mixed = commandedOff(on, off);
      if (isDeepStrictEqual(mixed, on) || isDeepStrictEqual(mixed, off)) return reply;

      pending = { request, text: JSON.stringify(mixed) };
      return { ...reply, text: pending.text };
    },
  });

  const device = enter();
  const { power } = await device.readPower(device.victim, { fault, isTrial: true });
  if (power !== "off" || pending === undefined) return;

  const seen = `\`power\` returned "off" when \`${formatCall(pending.request)}\` had said ${pending.text.slice(0, 200)}`;
  throw violation(seen, pending.request.trace, device.spec.power);
}

export const DELAY_SCENARIOS = {
  async "waits-for-the-switch"(enter) {
    await expectNoMemory(enter);
    await expectActualState(enter);
  },
} satisfies Scenarios;
