// Worker thread for closed-check.ts. It checks that one large bundle is closed: that it imports only modules without
// I/O.

import { parentPort, workerData } from "node:worker_threads";
import type { PluginErrorCode } from "../../../sdk/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { refuseOpenBundle } from "./closed.ts";

/** The thread's result message: nothing for a closed bundle. */
export type Refusal = { readonly code: PluginErrorCode; readonly problem: string } | undefined;

function refusalOf(bytes: Uint8Array, shown: string): Refusal {
  try {
    refuseOpenBundle(bytes, shown);
    return undefined;
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    return { code: error.code, problem: error.problem };
  }
}

parentPort?.postMessage(refusalOf(workerData.bytes, workerData.shown));
