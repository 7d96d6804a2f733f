// `systole docs`: generates the documentation of a plugin.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { verb } from "../options.ts";
import type { DocsFlags } from "./handlers.ts";

export function docsCommand(io: CliIo): Command {
  return verb("docs", "generate the Markdown and man pages of a plugin", [
    "systole docs ./my-agent",
    "systole docs ./my-agent --check",
  ])
    .argument("<plugin>", "a file or directory")
    .option("--out <folder>", "where to write them; by default next to the plugin")
    .option("--check", "write nothing, and fail if a page is missing or outdated")
    .action(async (plugin: string, options: DocsFlags) =>
      (await import("./handlers.ts")).writeDocs(io, options, plugin),
    );
}
