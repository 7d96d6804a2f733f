// Performs calls of fence device plugins: reads or sets the power state, and maps the result to an outcome.

import { given, isRecord } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";
import type { DeviceCall, DeviceOutcome, OffTiming } from "../../services/calls.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import { GuestFailure, GuestGone } from "../sandbox/session.ts";
import type { CallPlan } from "./calls.ts";
import { createInstance, type Instance, type InstanceDeps } from "./instance.ts";

/** Prefix of device types that are plugins. */
export const PREFIX = "systole:";
const MAX_NAME_LENGTH = 255;

export function planDeviceCall(
  call: DeviceCall,
  plugins: Pick<PluginPool, "load">,
  deps: InstanceDeps,
): CallPlan<DeviceOutcome> {
  const endsMs = performance.now() + call.timeoutMs;
  return devicePlan(call, (signal) => performDeviceCall(call, plugins, deps, signal, endsMs));
}

/** Outcomes of failed, timed-out and aborted device calls, for plugins and fence agents alike. */
export function devicePlan(
  call: DeviceCall,
  perform: (signal: AbortSignal) => Promise<DeviceOutcome>,
): CallPlan<DeviceOutcome> {
  const error = (reason: string): DeviceOutcome => ({ outcome: "error", reason });
  const interrupted = (reason: string): DeviceOutcome => ({ outcome: "timeout", reason });
  return {
    subject: call.device.id,
    plugin: call.device.type,
    perform,
    failed: (thrown) => error(errorText(thrown)),
    timedOut: interrupted,
    // An aborted `setPower` counts as a timeout. After an error the fencer would read the power state, which it must
    // not do after an interrupted `setPower`.
    aborted: call.verb === "setPower" ? interrupted : error,
  };
}

function identityIn(output: unknown): DeviceOutcome {
  const { uuid, hostName } = isRecord(output) ? output : {};
  const text = (value: unknown): string | undefined =>
    typeof value === "string" && value.trim() !== "" ? oneLine(value.trim(), MAX_NAME_LENGTH) : undefined;
  return { outcome: "identity", ...given({ uuid: text(uuid), hostName: text(hostName) }) };
}

/** The delays that the device declares for switching off, if any (sdk/fence-device.ts). */
function timingOf({ device }: Manifest): OffTiming | undefined {
  const { settleMs = 0, minOffMs = 0 } = device ?? {};
  return settleMs + minOffMs === 0 ? undefined : { settleMs, minOffMs };
}

/** Calls the plugin's function for the verb. The number in each `call` is the position of `ctx` among its arguments. */
async function performDeviceCall(
  call: DeviceCall,
  plugins: Pick<PluginPool, "load">,
  deps: InstanceDeps,
  signal: AbortSignal,
  endsMs: number,
): Promise<DeviceOutcome> {
  const { device } = call;
  if (!device.type.startsWith(PREFIX)) {
    return {
      outcome: "error",
      reason: `${device.id}: this release runs fence devices of type ${PREFIX}NAME and fence_NAME only, not ${device.type}. \`systole plugin list\` shows the available devices.`,
    };
  }

  let instance: Instance | undefined;
  try {
    const { manifest, pluginProcess } = await plugins.load("fence-device", device.type.slice(PREFIX.length), signal);
    instance = await createInstance(manifest, device.id, device.parameters, deps);
    const caller = instance.caller(signal, endsMs);

    if (call.verb === "check") {
      if (manifest.functions.includes("check")) await pluginProcess.call("check", [], 0, caller);
      return { outcome: "done" };
    }

    if (call.target === undefined) return { outcome: "error", reason: `${device.id}: ${call.verb} needs a target.` };
    if (call.verb === "setPower") {
      if (call.want === undefined) return { outcome: "error", reason: `${device.id}: setPower needs on or off.` };
      await pluginProcess.call("setPower", [call.target, call.want], 2, caller);
      return { outcome: "done" };
    }

    if (call.verb === "identity") {
      const known = manifest.functions.includes("identity");
      return identityIn(known ? await pluginProcess.call("identity", [call.target], 1, caller) : {});
    }

    const power = await pluginProcess.call("power", [call.target], 1, caller);
    if (power === "off") return { outcome: "power", power, ...given({ timing: timingOf(manifest) }) };
    if (power === "on" || power === "unknown") return { outcome: "power", power };
    return {
      outcome: "error",
      reason: `Fence device ${manifest.name} read ${oneLine(JSON.stringify(power) ?? "nothing", 80)}, which is not a power state; this is a bug of the plugin.`,
    };
  } catch (error) {
    const reason = instance?.redact(errorText(error)) ?? errorText(error);
    // A plugin that exits during `setPower` was interrupted, like one that is aborted.
    if (error instanceof GuestGone && call.verb === "setPower") return { outcome: "timeout", reason };
    const isPermanent = error instanceof GuestFailure && error.code === "unimplemented";
    return { outcome: "error", reason, ...(isPermanent ? { isPermanent } : {}) };
  }
}
