// `systole plugin permissions`: derives least-privilege permissions from an audit log.

import { readFileBounded } from "../../../os/bounded-read.ts";
import { errorText, refused } from "../../../os/errors.ts";
import { verb } from "../../options.ts";

const MAX_AUDIT_BYTES = 256 * 1024 * 1024;

function readAudit(file: string): string {
  try {
    return readFileBounded(file, MAX_AUDIT_BYTES).toString();
  } catch (error) {
    throw refused(
      "not-found",
      `The file ${file} cannot be read (${errorText(error)}). Name a file from "systole node --audit FILE".`,
    );
  }
}

export const permissionsCommand = verb(
  "permissions",
  "propose the minimal permissions that plugins need, from an audit file",
  ["systole plugin permissions audit.jsonl"],
)
  .harmless()
  .argument("<file>", 'a file from "systole node --audit FILE"')
  .action(async (io, options: { json?: true }, file) => {
    const { proposePermissions } = await import("../../../plugin-host/audit.ts");
    const { proposals, unreadable } = proposePermissions(readAudit(file));
    if (options.json) {
      io.out(`${JSON.stringify({ proposals, unreadable })}\n`);
      return;
    }
    if (proposals.length === 0) io.out("No plugin was seen to use a permission.\n");
    for (const { plugin, permissions } of proposals) {
      io.out(`${plugin}\n  permissions: {\n`);
      for (const [kind, lines] of Object.entries(permissions)) io.out(`    ${kind}: ${JSON.stringify(lines)},\n`);
      io.out("  },\n");
    }
    if (unreadable > 0) io.out(`${unreadable} lines of ${file} are not audit records, and were skipped.\n`);
  });
