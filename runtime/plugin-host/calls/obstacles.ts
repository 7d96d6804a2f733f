// Finds out why an agent could not be called: whether only that agent is at fault, or the whole node is broken.

import { systemCode } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";

/** The system's codes for disk errors, a file system that hangs, and the lack of processes, memory or descriptors. */
const FAULTS_OF_NODE = /\b(EIO|EROFS|EUCLEAN|ESTALE|EAGAIN|ENOMEM|EMFILE|ENFILE)\b/;
/** Far longer than a shell needs on a busy machine, and well within a monitor's usual timeout. */
const SHELL_TIMEOUT_MS = 5_000;

/**
 * Whether the node is broken, given the `reason` why an agent did not run. A sandbox that cannot fork reports no system
 * code, so a shell pipeline is tried too.
 */
export async function isNodeBroken(reason: string, callSignal: AbortSignal): Promise<boolean> {
  if (FAULTS_OF_NODE.test(reason)) return true;

  return await runTool(["/bin/sh", "-c", ": | :"], { timeoutMs: SHELL_TIMEOUT_MS }, { signal: callSignal }).then(
    () => false,
    // A container may have no shell.
    (error: unknown) => !(error instanceof Error && systemCode(error.cause) === "ENOENT"),
  );
}
