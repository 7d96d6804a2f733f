// The launcher of worker threads and helper processes. The build writes a copy to dist/ for each of them, such as
// pulse.mjs. A copy starts the entry point that has its own file name.

import { PackedProgram } from "./packed-program.ts";

const { pathname } = new URL(import.meta.url);
const entryPoint = `.${pathname.slice(pathname.lastIndexOf("/"))}`;

await new PackedProgram(new URL(".", import.meta.url).href, "systole").run(entryPoint);
