// Checks that a plugin bundle is closed (it imports only modules without I/O, see closed.ts) without stalling the
// caller's thread. Parsing a cloud SDK takes seconds on a busy machine, and a node whose main thread is silent for that
// long is fenced.

import { once } from "node:events";
import { isMainThread } from "node:worker_threads";
import { errorText } from "../../os/errors.ts";
import { startOrdinaryWorker } from "../../os/threads.ts";
import { PluginError } from "../plugin-error.ts";
import type { Refusal } from "./closed-worker.ts";
import { isKnownClosed, markClosed } from "./known-closed.ts";

/** From this size on, a bundle is checked in a worker thread. A smaller one is parsed sooner than a thread starts. */
const LARGE_BYTES = 128 * 1024;

/** Resolves if the bundle is closed (closed.ts). Otherwise rejects with the errors of `refuseOpenBundle`. */
export async function checkClosed(bytes: Uint8Array, shown: string): Promise<void> {
  if (isKnownClosed(bytes)) return;
  // Only a node's main thread must not stall. The network thread and a module hook check before they begin their work,
  // and Deno runs this code only in tests.
  if (bytes.length < LARGE_BYTES || !isMainThread || "deno" in process.versions)
    return (await import("./closed.ts")).refuseOpenBundle(bytes, shown);
  const worker = startOrdinaryWorker("closed-check", { workerData: { bytes, shown } });
  const [refusal]: Refusal[] = await once(worker, "message").catch((error: unknown) => {
    throw new PluginError("plugin-import", `${shown} could not be checked: ${errorText(error)}.`, {
      isTransient: true,
    });
  });
  if (refusal !== undefined) throw new PluginError(refusal.code, refusal.problem);
  markClosed(bytes);
}
