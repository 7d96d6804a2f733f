// Becomes dist/pacemaker-tools.mjs, which starts runtime/pacemaker-tools/main.ts.

import { PackedProgram } from "./packed-program.ts";

await new PackedProgram(new URL(".", import.meta.url).href, "pacemaker-tools").run("./pacemaker-tools.mjs");
