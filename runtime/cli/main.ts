#!/usr/bin/env node
// Entry point of the `systole` program.

import { processIo } from "./io.ts";
import { runCli } from "./program.ts";

const code = await runCli(process.argv.slice(2), processIo());
// process.exit would truncate output that is still buffered for a pipe. Only a daemon keeps the process alive.
process.exitCode = code;
