#!/usr/bin/env node
// Becomes dist/systole.mjs, which starts runtime/cli/main.ts.

import { PackedProgram } from "./packed-program.ts";

/** They start once and run for months. As ES modules, they share chunks with their threads, and source maps explain their stack traces. */
const DAEMONS = ["node", "arbiter"];

const directory = new URL(".", import.meta.url).href;
if (DAEMONS.includes(process.argv[2] ?? "")) {
  // Whoever imports this file with a new query gets a new run.
  const { finished } = await import(`${directory}systole-main.mjs${new URL(import.meta.url).search}`);
  await finished;
} else await new PackedProgram(directory, "systole").run();
