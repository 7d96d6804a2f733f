// Implements the export of a resource agent for `systole export`.

import type { CliIo } from "../../io.ts";
import type { ExportFlags } from "./file.ts";
import { writeOcfAgent } from "./ocf-agent.ts";

export async function exportOcf(io: CliIo, options: ExportFlags, agent: string, directory: string): Promise<void> {
  const { file, name } = await writeOcfAgent(options, agent, directory);
  if (options.json) io.out(`${JSON.stringify({ ok: true, file, agent: name })}\n`);
  else io.out(`${file} is an OCF agent. Pacemaker finds it in /usr/lib/ocf/resource.d/PROVIDER/.\n`);
}
