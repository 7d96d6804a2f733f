// What `systole export fence` does: bundles a fence device, puts the program around it, and writes both as one file.

import { AgentError } from "../../../../sdk/mod.ts";
import { SYSTOLE_VERSION } from "../../../kernel/release.ts";
import { SystoleError } from "../../../os/errors.ts";
import type { Manifest } from "../../../plugin-host/catalogue/manifest.ts";
import { digestOf } from "../../../plugin-host/package/bundler.ts";
import { standaloneScript } from "../../../plugin-host/package/standalone.ts";
import { PluginError } from "../../../plugin-host/plugin-error.ts";
import { loadDevice } from "../../../standalone/fence-agent/device.ts";
import { ownFace } from "../../../standalone/fence-agent/face.ts";
import { FACES } from "../../../standalone/fence-agent/faces/all.ts";
import type { runAgent } from "../../../standalone/fence-agent/main.ts";
import type { CliIo } from "../../io.ts";
import { bundleOf, type ExportFlags, writeProgram } from "./file.ts";

/** Its options. */
export interface ExportFenceFlags extends ExportFlags {
  readonly as?: string;
}

const NAME = /^fence_[a-z0-9_]+$/;
/** What only a node has. */
const OF_A_NODE = ["daemon", "attributes"] as const;

/** systole export fence */
export async function exportFence(io: CliIo, options: ExportFenceFlags, device: string, folder: string): Promise<void> {
  const bytes = await bundleOf("fence-device", device);
  const bundle = Buffer.from(bytes).toString("base64");
  const manifest = await manifestOf(device, bundle);
  const name = agentName(options.as, manifest);
  const about = `// ${name}: the fence device ${manifest.name} of Systole ${SYSTOLE_VERSION}, ${digestOf(bytes)}. To change it, export it again.`;
  const exported: Parameters<typeof runAgent>[0] = { name, version: SYSTOLE_VERSION, device: bundle };
  const script = await standaloneScript("fence-agent", exported);
  const file = writeProgram(folder, name, [about, script], options);
  if (options.json) io.out(`${JSON.stringify({ ok: true, file, device: manifest.name })}\n`);
  else {
    const whose = options.as === undefined || faceOf(name) !== undefined ? "" : ` of the device ${manifest.name}`;
    io.out(`${file} is a fence agent. Its options${whose}: ${file} --help\n`);
  }
}

async function manifestOf(device: string, bundle: string): Promise<Manifest> {
  try {
    return (await loadDevice(device, bundle)).manifest;
  } catch (error) {
    if (error instanceof PluginError || error instanceof AgentError)
      throw new SystoleError("request-invalid", error.message);
    throw error;
  }
}

const faceOf = (name: string) => FACES.find(({ names }) => names.includes(name));

function agentName(wanted: string | undefined, manifest: Manifest): string {
  const needs = OF_A_NODE.find((kind) => manifest.permissions[kind] !== undefined);
  if (needs !== undefined)
    throw new SystoleError(
      "request-invalid",
      `The device ${manifest.name} needs a node of Systole (permission ${needs}), so it cannot be a fence agent.`,
    );
  const name = wanted ?? ownFace(manifest).names[0] ?? "";
  if (!NAME.test(name))
    throw new SystoleError(
      "request-invalid",
      `Pacemaker finds fence agents by names such as fence_${manifest.name.replaceAll("-", "_")}, not ${name}.`,
    );
  const face = faceOf(name);
  if (face !== undefined && face.device !== manifest.name)
    throw new SystoleError(
      "request-invalid",
      `The device ${manifest.name} cannot take the options of ${name}. The device ${face.device} can.`,
    );
  return name;
}
