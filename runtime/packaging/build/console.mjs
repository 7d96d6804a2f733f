// Builds the web console's page into one script and one style sheet, so that a report can embed both.

import { join } from "node:path";
import { build } from "./bundler.mjs";

export async function buildConsole(root, outdir) {
  await build({
    entryPoints: { console: join(root, "runtime/console/main.tsx") },
    tsconfig: join(root, "runtime/console/tsconfig.json"),
    outdir,
    bundle: true,
    minify: true,
    format: "iife",
    platform: "browser",
    target: ["chrome123", "firefox128", "safari17.5"],
    legalComments: "none",
    logLevel: "warning",
  });
}
