// What `systole export ocf` does: bundles a resource agent, puts the program around it, and writes both as one file.

import { AgentError } from "../../../../sdk/mod.ts";
import { SYSTOLE_VERSION } from "../../../kernel/release.ts";
import { SystoleError } from "../../../os/errors.ts";
import { digestOf } from "../../../plugin-host/package/bundler.ts";
import { standaloneScript } from "../../../plugin-host/package/standalone.ts";
import { PluginError } from "../../../plugin-host/plugin-error.ts";
import { loadAgent } from "../../../standalone/ocf-agent/agent.ts";
import type { runAgent } from "../../../standalone/ocf-agent/main.ts";
import type { CliIo } from "../../io.ts";
import { bundleOf, type ExportFlags, writeProgram } from "./file.ts";

/** systole export ocf */
export async function exportOcf(io: CliIo, options: ExportFlags, agent: string, folder: string): Promise<void> {
  const bytes = await bundleOf("resource-agent", agent);
  const bundle = Buffer.from(bytes).toString("base64");
  const name = await nameOf(agent, bundle);
  const about = `// ${name}: the agent ${name} of Systole ${SYSTOLE_VERSION}, ${digestOf(bytes)}. To change it, export it again.`;
  const exported: Parameters<typeof runAgent>[0] = { name, agent: bundle };
  const script = await standaloneScript("ocf-agent", exported);
  const file = writeProgram(folder, name, [about, script], options);
  if (options.json) io.out(`${JSON.stringify({ ok: true, file, agent: name })}\n`);
  else io.out(`${file} is an OCF agent. Pacemaker finds it in /usr/lib/ocf/resource.d/PROVIDER/.\n`);
}

async function nameOf(agent: string, bundle: string): Promise<string> {
  try {
    return (await loadAgent(agent, bundle)).manifest.name;
  } catch (error) {
    if (error instanceof PluginError || error instanceof AgentError)
      throw new SystoleError("request-invalid", error.message);
    throw error;
  }
}
