// Loads the bundled fence device plugin of an exported fence agent into this process.

import { AgentError, type FenceDeviceSpec, type Plugin } from "../../../sdk/mod.ts";
import { isRecord } from "../../kernel/objects.ts";
import { API_VERSIONS, checkManifest, type Manifest, summarize } from "../../plugin-host/manifests.ts";

export interface LoadedDevice {
  readonly plugin: Plugin<"fence-device", FenceDeviceSpec>;
  readonly manifest: Manifest;
}

/**
 * `shown` names the agent in errors; `bundle` is an ES module in base64. Throws PluginError if it is not a fence
 * device.
 */
export async function loadDevice(shown: string, bundle: string): Promise<LoadedDevice> {
  const module: unknown = await import(`data:text/javascript;base64,${bundle}`);
  const plugin = isRecord(module) ? module["default"] : undefined;
  const manifest = checkManifest(summarize(plugin, ["fence-device"], API_VERSIONS), shown);
  if (!isFenceDevice(plugin, manifest)) throw new AgentError("generic", `${shown} is not a fence device.`);
  return { plugin, manifest };
}

function isFenceDevice(plugin: unknown, manifest: Manifest): plugin is LoadedDevice["plugin"] {
  return isRecord(plugin) && plugin["kind"] === "fence-device" && manifest.kind === "fence-device";
}
