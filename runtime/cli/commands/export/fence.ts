// Exports a fence device plugin as a single-file fence agent.

import { bundleOf, type ExportFlags, throwAsInvalid, writeProgram } from "../../../migration/export/file.ts";
import { SystoleError } from "../../../os/errors.ts";
import { releaseVersion } from "../../../os/version.ts";
import { digestOf, standaloneScript } from "../../../plugin-host/bundling.ts";
import type { Manifest } from "../../../plugin-host/manifests.ts";
import { nativeFor } from "../../../standalone/embedded-native.ts";
import { genericAdapter } from "../../../standalone/fence-agent/adapter.ts";
import { ADAPTERS } from "../../../standalone/fence-agent/adapters/all.ts";
import { loadDevice } from "../../../standalone/fence-agent/device.ts";
import type { runAgent } from "../../../standalone/fence-agent/main.ts";
import type { CliIo } from "../../io.ts";

export interface ExportFenceFlags extends ExportFlags {
  readonly as?: string;
}

const NAME = /^fence_[a-z0-9_]+$/;
/** Permissions that only a node can provide. */
const NODE_ONLY_PERMISSIONS = ["daemon", "attributes"] as const;

export async function exportFence(
  io: CliIo,
  options: ExportFenceFlags,
  device: string,
  directory: string,
): Promise<void> {
  const bytes = await bundleOf("fence-device", device);
  const bundle = Buffer.from(bytes).toString("base64");
  const { manifest } = await loadDevice(device, bundle).catch(throwAsInvalid);
  const name = agentName(options.as, manifest);

  const about = `// ${name}: the fence device ${manifest.name} of Systole ${releaseVersion()}, ${digestOf(bytes)}. To change it, export it again.`;
  const native = nativeFor(manifest.permissions);
  const exported: Parameters<typeof runAgent>[0] = { name, version: releaseVersion(), device: bundle, native };
  const script = await standaloneScript("fence-agent", exported);
  const file = writeProgram(directory, name, [about, script], options);

  if (options.json) io.out(`${JSON.stringify({ ok: true, file, device: manifest.name })}\n`);
  else {
    const whose = options.as === undefined || adapterNamed(name) !== undefined ? "" : ` of the device ${manifest.name}`;
    io.out(`${file} is a fence agent. Its options${whose}: ${file} --help\n`);
  }
}

/** The adapter for a known fence agent of this name, whose options the exported program then takes. */
const adapterNamed = (name: string) => ADAPTERS.find(({ names }) => names.includes(name));

function agentName(wanted: string | undefined, manifest: Manifest): string {
  const needs = NODE_ONLY_PERMISSIONS.find((kind) => manifest.permissions[kind] !== undefined);
  if (needs !== undefined)
    throw new SystoleError(
      "request-invalid",
      `The device ${manifest.name} needs a node of Systole (permission ${needs}), so it cannot be a fence agent.`,
    );

  const name = wanted ?? genericAdapter(manifest).names[0] ?? "";
  if (!NAME.test(name))
    throw new SystoleError(
      "request-invalid",
      `Pacemaker finds fence agents by names such as fence_${manifest.name.replaceAll("-", "_")}, not ${name}.`,
    );

  const adapter = adapterNamed(name);
  if (adapter !== undefined && adapter.device !== manifest.name)
    throw new SystoleError(
      "request-invalid",
      `The device ${manifest.name} cannot take the options of ${name}. The device ${adapter.device} can.`,
    );
  return name;
}
