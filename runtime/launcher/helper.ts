// Becomes a file in dist/ for each thread and helper process, such as pulse.mjs. It starts the entry point of that
// name.

import { PackedProgram } from "./packed-program.ts";

const { pathname } = new URL(import.meta.url);
const entryPoint = `.${pathname.slice(pathname.lastIndexOf("/"))}`;

await new PackedProgram(new URL(".", import.meta.url).href, "systole").run(entryPoint);
