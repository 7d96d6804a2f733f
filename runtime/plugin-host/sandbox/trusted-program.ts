// The process of a plugin with full trust: Node.js with the rights of the node, and nothing around it. It is a process of its own all the
// same, so that a crash in native code ends only the plugin.

import { dirname } from "node:path";
import { given } from "../../kernel/objects.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { writeModule } from "../package/module-file.ts";
import { type Debugging, waitForDebugger } from "./debugging.ts";
import { FULL_TRUST_ARGUMENT, HOST_INPUT_DESCRIPTOR, HOST_OUTPUT_DESCRIPTOR } from "./guest/full-trust.ts";
import { type GuestProgram, guestSource, heapOptions } from "./program.ts";
import { endingWithHost } from "./rights.ts";

/** Moves the host's pipes off standard input and output. */
const REDIRECT = `exec "$@" ${HOST_INPUT_DESCRIPTOR}<&0 ${HOST_OUTPUT_DESCRIPTOR}>&1 </dev/null >&2`;

/** How to start the guest for the bundle in the file `module`. */
export async function trustedProgram(module: string, heapMiB: number, debugging?: Debugging): Promise<GuestProgram> {
  // A file, not `--eval`: the plugin's own threads and forks would inherit that option.
  const guest = await writeModule(dirname(module), "guest", Buffer.from(await guestSource()));
  const inspect = debugging === undefined ? [] : [await waitForDebugger()];
  const node = [process.execPath, ...heapOptions(heapMiB), "--enable-source-maps", ...inspect];
  return {
    confinement: "not sandboxed",
    description: "Node.js with full trust",
    command: ["/bin/sh", "-c", REDIRECT, "sh", ...(await endingWithHost()), ...node, guest, FULL_TRUST_ARGUMENT],
    env: environmentFor({}),
    ...given({ debugging }),
  };
}
