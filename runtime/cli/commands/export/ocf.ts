// Implements the export of a resource agent for `systole export`.

import type { ExportFlags } from "../../../migration/export/file.ts";
import { writeOcfAgent } from "../../../migration/export/ocf-agent.ts";
import type { CliIo } from "../../io.ts";

export async function exportOcf(io: CliIo, options: ExportFlags, agent: string, directory: string): Promise<void> {
  const { file, name } = await writeOcfAgent(options, agent, directory);
  if (options.json) io.out(`${JSON.stringify({ ok: true, file, agent: name })}\n`);
  else io.out(`${file} is an OCF agent. Pacemaker finds it in /usr/lib/ocf/resource.d/PROVIDER/.\n`);
}
