// The calls of one fence device without a node, with `list`, which a node never calls.

import type { FenceTarget } from "../../../sdk/mod.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { errorText } from "../../os/errors.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import type { RunningPlugin } from "../sandbox/plugin-pool.ts";
import type { Calls } from "./calls.ts";
import { devicePlan, planDeviceCall } from "./devices.ts";
import { createInstance, type InstanceDeps } from "./instance.ts";

export type ListOutcome =
  | { readonly outcome: "list"; readonly targets: readonly FenceTarget[] }
  | Extract<DeviceOutcome, { readonly reason: string }>;

/** The calls of a fence device. They never reject, and resolve by the deadline. */
export interface StandaloneDevice {
  call(call: DeviceCall, signal?: AbortSignal): Promise<DeviceOutcome>;
  list(device: DeviceCall["device"], timeoutMs: number): Promise<ListOutcome>;
}

function parseTargets(output: unknown, redact: (text: string) => string): FenceTarget[] {
  const invalid = new Error("list did not return an array of { target }; this is a bug of the plugin.");
  if (!Array.isArray(output)) throw invalid;
  return output.map((entry: unknown) => {
    const { target, name } = isRecord(entry) ? entry : {};
    if (typeof target !== "string") throw invalid;
    return { target: redact(target), ...given({ name: typeof name === "string" ? redact(name) : undefined }) };
  });
}

export function standaloneDevice(running: RunningPlugin, deps: InstanceDeps, calls: Calls): StandaloneDevice {
  return {
    async call(call, signal) {
      const abort = (): void => calls.abort("fence-device", call.id, "The power action timed out.");
      signal?.addEventListener("abort", abort);
      const outcome = await calls.make("fence-device", call, planDeviceCall(call, { load: async () => running }, deps));
      signal?.removeEventListener("abort", abort);
      return outcome;
    },

    async list(device, timeoutMs) {
      const call = { id: 1, device, verb: "check", timeoutMs } as const;
      const endsMs = performance.now() + timeoutMs;
      let targets: FenceTarget[] = [];
      const plan = devicePlan(call, async (signal) => {
        const { caller, redact } = await createInstance(running.manifest, device.id, device.parameters, deps);
        try {
          targets = parseTargets(await running.pluginProcess.call("list", [], 0, caller(signal, endsMs)), redact);
          return { outcome: "done" };
        } catch (error) {
          return { outcome: "error", reason: redact(errorText(error)) };
        }
      });

      const outcome = await calls.make("fence-device", call, plan);
      return "reason" in outcome ? outcome : { outcome: "list", targets };
    },
  };
}
