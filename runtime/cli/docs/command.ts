// `systole docs`: generates the documentation of a plugin.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { verb } from "../options.ts";
import type { DocsFlags } from "./work.ts";

export function docsCommand(io: CliIo): Command {
  return verb("docs", "write a page (Markdown) and a manual page (man) of a plugin, from what it says of itself", [
    "systole docs ./my-agent",
    "systole docs ./my-agent --check",
  ])
    .argument("<plugin>", "a file or folder")
    .option("--out <folder>", "where to write them; without it, beside the plugin")
    .option("--check", "write nothing, and fail if a page is missing or no longer right")
    .action(async (plugin: string, options: DocsFlags) => (await import("./work.ts")).writeDocs(io, options, plugin));
}
