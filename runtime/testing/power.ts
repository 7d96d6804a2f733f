// Fencing in a test cluster: a built-in power switch, or the fence plugin under test with its fake device.

import { filledParameters } from "../../sdk/testing/parameters.ts";
import { parseIntervalMs } from "../model/values/duration.ts";
import type { DeviceCall, DeviceOutcome, OffTiming } from "../services/calls.ts";
import type { FenceDevice } from "../services/fencer/device.ts";
import { targetName } from "../services/fencer/devices.ts";
import type { EventQueue } from "../sim/queue.ts";
import type { Random } from "../sim/random.ts";
import type { Fencing } from "./types.ts";
import type { CallResult, VirtualCalls } from "./virtual-call.ts";

/** Mean latency of the built-in switch. */
const SWITCH_MS = 500;

export interface Outlet {
  readonly name: string;
  readonly power: "on" | "off";
  switchPower(power: "on" | "off", why: string): void;
}

export type PowerHost = (call: DeviceCall, respond: (outcome: DeviceOutcome) => void) => void;

/** Simulates all configured devices as working ones, with their host maps. */
export function builtInSwitch(
  queue: EventQueue,
  random: Random,
  outlets: readonly Outlet[],
  devices: readonly FenceDevice[],
): PowerHost {
  return (call, respond) => {
    queue.after(random.exponential(SWITCH_MS), () => {
      const device = devices.find(({ id }) => id === call.device.id);
      const outlet = outlets.find(({ name }) => (device && targetName(device, name)) === call.target);
      if (call.verb === "check") respond({ outcome: "done" });
      else if (outlet === undefined) respond({ outcome: "error", reason: `There is no outlet ${call.target}.` });
      else if (call.verb === "power") respond({ outcome: "power", power: outlet.power });
      else {
        if (call.verb === "setPower") outlet.switchPower(call.want ?? "off", "by the power switch");
        respond(call.verb === "setPower" ? { outcome: "done" } : { outcome: "identity" });
      }
    });
  };
}

/** Runs the fence plugin under test. A node loses power when the fake device switches its outlet off. */
export function pluginDevice(
  calls: VirtualCalls,
  { device, parameters, world }: Fencing,
  outlets: readonly Outlet[],
): PowerHost {
  const { spec } = device;
  const params = filledParameters(spec.parameters, parameters ?? {});
  const timing = { settleMs: parseIntervalMs(spec.settleTime), minOffMs: parseIntervalMs(spec.minOffTime) };
  const fake = world();
  const state = new Map<string, string>();
  const applyPower = (): void => {
    for (const outlet of outlets) {
      if (fake.power(outlet.name) === "off") outlet.switchPower("off", `by ${spec.name}`);
    }
  };

  return (call, respond) => {
    const target = call.target ?? "";
    calls.begin({
      context: { ...fake.world.context(params), resource: call.device.id },
      invoke: async (ctx) => {
        if (call.verb === "power") return await spec.power(target, ctx);
        if (call.verb === "setPower") return await spec.setPower(target, call.want ?? "off", ctx);
        return call.verb === "check" ? await spec.check?.(ctx) : await spec.identity?.(target, ctx);
      },
      timeoutMs: call.timeoutMs,
      state,
      onCapabilityCall: applyPower,
      ended: (result) => respond(outcomeOf(call, result, timing)),
    });
  };
}

function outcomeOf({ verb, timeoutMs }: DeviceCall, result: CallResult, timing: OffTiming): DeviceOutcome {
  if ("error" in result) {
    const reason = result.error instanceof Error ? result.error.message : String(result.error);
    return result.late
      ? { outcome: "timeout", reason: `${verb} timed out after ${timeoutMs} ms` }
      : { outcome: "error", reason };
  }
  if (verb === "identity") return { outcome: "identity" };
  if (verb !== "power") return { outcome: "done" };
  if (result.answer === "off") return { outcome: "power", power: "off", timing };
  return { outcome: "power", power: result.answer === "on" ? "on" : "unknown" };
}
