// Exports a resource agent plugin as a single-file OCF agent.

import { releaseVersion } from "../../os/version.ts";
import { digestOf, standaloneScript } from "../../plugin-host/bundling.ts";
import { nativeFor } from "../../standalone/embedded-native.ts";
import { loadAgent } from "../../standalone/ocf-agent/agent.ts";
import type { runAgent } from "../../standalone/ocf-agent/main.ts";
import { bundleOf, type ExportFlags, throwAsInvalid, writeProgram } from "./file.ts";

export async function writeOcfAgent(options: ExportFlags, agent: string, directory: string) {
  const bytes = await bundleOf("resource-agent", agent);
  const bundle = Buffer.from(bytes).toString("base64");
  const { name, permissions } = (await loadAgent(agent, bundle).catch(throwAsInvalid)).manifest;
  const about = `// ${name}: the agent ${name} of Systole ${releaseVersion()}, ${digestOf(bytes)}. To change it, export it again.`;
  const exported: Parameters<typeof runAgent>[0] = { name, agent: bundle, native: nativeFor(permissions) };
  const script = await standaloneScript("ocf-agent", exported);
  return { file: writeProgram(directory, name, [about, script], options), name };
}
