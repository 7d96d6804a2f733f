// Conformance kit for fence devices: `testFenceDevice(device, { world })`.

import type { FenceDeviceSpec } from "../fence-device.ts";
import type { Plugin } from "../plugin.ts";
import { checkDefinition } from "./conformance/definition.ts";
import { type DeviceFactory, DeviceHarness, type FenceDeviceSetup } from "./conformance/device/harness.ts";
import { deviceChecks } from "./conformance/device/scenarios.ts";
import { loadAsNode } from "./conformance/load.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, runChecks } from "./conformance/report.ts";
import { DEVICE_RULES } from "./conformance/rules.ts";
import { filledParameters } from "./parameters.ts";

/** Runs the conformance scenarios of a fence device and returns the report. */
export async function conformFenceDevice(
  device: Plugin<"fence-device", FenceDeviceSpec>,
  setup: FenceDeviceSetup,
): Promise<ConformanceReport> {
  const loaded = await loadAsNode(device, device.spec.power);
  const { spec } = loaded.plugin;
  const { power, setPower } = spec;
  const params = filledParameters(spec.parameters, setup.parameters ?? {});
  const enter: DeviceFactory = (state) => new DeviceHarness(spec, setup, params, state);
  return await runChecks(
    `fence device ${spec.name}`,
    DEVICE_RULES,
    [
      ["is-well-defined", async () => checkDefinition(loaded.plugin, "fence-device", { power, setPower })],
      ...loaded.checks,
      ...deviceChecks(spec, enter),
    ],
    setup,
  );
}

/** Registers one test per conformance rule of a fence device. */
export function testFenceDevice(device: Plugin<"fence-device", FenceDeviceSpec>, setup: FenceDeviceSetup): void {
  registerReport(`fence device ${device.spec.name}`, DEVICE_RULES, (overrides) =>
    conformFenceDevice(device, { ...setup, ...overrides }),
  );
}
