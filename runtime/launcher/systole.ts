#!/usr/bin/env node
// Becomes dist/systole.mjs, which starts runtime/cli/main.ts.

import { PackedProgram } from "./packed-program.ts";

await new PackedProgram(new URL(".", import.meta.url).href, "systole").run("./systole.mjs");
