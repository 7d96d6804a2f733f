// Tells a plugin's process (the guest) whether it has full trust. It then runs in Node.js without a sandbox, and keeps
// all its globals (sandbox/trusted-program.ts).

import type { Readable, Writable } from "node:stream";

/**
 * Tells the guest that it has full trust. The argument grants nothing: privileges come from how the process was
 * started.
 */
export const FULL_TRUST_ARGUMENT = "--full-trust";

/** The descriptors of the pipes to the host. They leave standard input and output free for native code and children. */
export const HOST_INPUT_DESCRIPTOR = 3;
export const HOST_OUTPUT_DESCRIPTOR = 4;

export const hasFullTrust = !("Deno" in globalThis) && process.argv.includes(FULL_TRUST_ARGUMENT);

export function hostStreams(): { readonly stdin: Readable; readonly stdout: Writable } {
  if (!hasFullTrust) return process;
  // Not imported: every guest in Deno would load it.
  const { Socket } = process.getBuiltinModule("node:net");
  return {
    stdin: new Socket({ fd: HOST_INPUT_DESCRIPTOR, readable: true, writable: false }),
    stdout: new Socket({ fd: HOST_OUTPUT_DESCRIPTOR, readable: false, writable: true }),
  };
}
