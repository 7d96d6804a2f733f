// `systole docs`: generates the documentation of a plugin.

import { verb } from "../../options.ts";

export const docsCommand = verb("docs", "generate the Markdown and man pages of a plugin", [
  "systole docs ./my-agent",
  "systole docs ./my-agent --check",
])
  .harmless()
  .argument("<plugin>", "a file or directory")
  .option("--out <folder>", "where to write them; by default next to the plugin")
  .option("--check", "write nothing, and fail if a page is missing or outdated")
  .runs(() => import("./handlers.ts"), "writeDocs");
