// Builds the command line for a plugin with full trust: unconfined Node.js with the node's privileges. A separate
// process still contains native crashes.

import { dirname } from "node:path";
import { given } from "../../kernel/objects.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { writeModule } from "../package/module-file.ts";
import { type Debugging, waitForDebugger } from "./debugging.ts";
import { FULL_TRUST_ARGUMENT, HOST_INPUT_DESCRIPTOR, HOST_OUTPUT_DESCRIPTOR } from "./guest/full-trust.ts";
import { dieWithParentPrefix } from "./privileges.ts";
import { type GuestProgram, guestSource, heapOptions } from "./program.ts";

/** Moves the host's pipes off standard input and output. */
const REDIRECT = `exec "$@" ${HOST_INPUT_DESCRIPTOR}<&0 ${HOST_OUTPUT_DESCRIPTOR}>&1 </dev/null >&2`;

/** Builds the command line for the bundle at the path `module`. */
export async function trustedProgram(module: string, heapMiB: number, debugging?: Debugging): Promise<GuestProgram> {
  // A file, not `--eval`: the plugin's own threads and forks would inherit that option.
  const guest = await writeModule(dirname(module), "guest", Buffer.from(await guestSource()));
  const inspect = debugging === undefined ? [] : [await waitForDebugger()];
  const node = [process.execPath, ...heapOptions(heapMiB), "--enable-source-maps", ...inspect];
  return {
    confinement: "not sandboxed",
    description: "Node.js with full trust",
    command: ["/bin/sh", "-c", REDIRECT, "sh", ...(await dieWithParentPrefix()), ...node, guest, FULL_TRUST_ARGUMENT],
    env: environmentFor({}),
    ...given({ debugging }),
  };
}
