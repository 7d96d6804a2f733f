#!/usr/bin/env node
// Becomes dist/systole.mjs, and a file of its own for each thread and helper. Each starts the entry point of its name.

import { PackedProgram } from "./packed-program.ts";

const { pathname } = new URL(import.meta.url);
const entryPoint = `.${pathname.slice(pathname.lastIndexOf("/"))}`;

await new PackedProgram(new URL(".", import.meta.url).href, "systole").run(entryPoint);
