// Generates docs/errors.md from the table of error codes.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ERROR_CODES, type ErrorCategory, EXIT, isErrorCode } from "../../runtime/os/errors.ts";
import { GENERATED, ROOT } from "./pages.ts";

const CATEGORIES: Readonly<Record<ErrorCategory, string>> = {
  failed: "The request was understood, but was refused or failed.",
  usage: "The command line is invalid.",
  data: "A document or a plugin is invalid.",
  unavailable: "The node is unreachable, or the outcome is unknown. Check `systole status` before you retry.",
  bug: "An internal error. A node that exits with this code has stopped abruptly, and its peers fence it.",
  system: "An operating system facility failed.",
  cannotCreate: "A file or directory cannot be created.",
  io: "A disk error.",
  inUse: "Another process holds a port, a directory or a service.",
  permission: "Permission was denied.",
  config:
    "The node's configuration is invalid, or the node [was fenced but still ran](reference/fencing-rules.md#a-fenced-node-that-still-runs).",
};

const INTRODUCTION = `# Error codes

${GENERATED}

Every expected failure has a stable code. Commands print it with \`--json\`, and the [control API](reference/control-api.md) returns it. In scripts, match the code, because the message may be reworded. To search by symptom, see [Troubleshooting](operate/troubleshooting.md).

## Exit codes

Exit codes follow \`sysexits.h\`. The tables below give the exit code of each error. Where they give two, the exit code depends on the command. \`status --check\`, \`config plan\` and \`agent run\` have
[exit codes of their own](reference/commands.md).`;

/** The table's sections, which exist only as comments in its source. */
function sections(): string[] {
  const source = readFileSync(join(ROOT, "runtime/kernel/error-codes.ts"), "utf8");
  const table = /^export const ERROR_CODES = \{\n(.*?)^\}/ms.exec(source)?.[1] ?? "";
  return table
    .split(/^ {2}\/\/ /m)
    .slice(1)
    .map((section) => {
      const codes = [...section.matchAll(/^ {2}"?([\w-]+)"?:/gm)].map(([, code = ""]) => code);
      const rows = codes.filter(isErrorCode).map((code) => {
        const [category, meaning, second] = ERROR_CODES[code];
        return `| \`${code}\` | ${EXIT[category]}${second === undefined ? "" : ` or ${EXIT[second]}`} | ${meaning} |`;
      });
      return [`## ${section.split("\n")[0]}\n`, "| code | exit code | meaning |", "|---|---|---|", ...rows].join("\n");
    });
}

export function errorsPage(): string {
  const exitCodes = new Map<string, number>(Object.entries(EXIT));
  const rows = Object.entries(CATEGORIES).map(([category, meaning]) => `| ${exitCodes.get(category)} | ${meaning} |`);
  const table = ["| exit code | meaning |", "|---|---|", "| 0 | Success. |", ...rows].join("\n");
  return `${[INTRODUCTION, table, ...sections()].join("\n\n")}\n`;
}
