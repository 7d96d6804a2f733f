// Connects to a Unix socket that a resource names. Node.js does that in the calling thread, and the kernel asks the
// socket's file system for permission.

import { closeSync } from "node:fs";
import { Socket } from "node:net";
import { getSystemErrorName } from "node:util";
import { concurrencyLimit } from "../concurrency.ts";
import { connectInThread, nativeProblem } from "../native.ts";
import { isForeign } from "./resource-files.ts";

/** One that hangs keeps one of libuv's threads. */
const oneAtATime = concurrencyLimit(1);

/** Whether `connectForeign` has to make this connection, and can. */
export function isForeignSocket(path: string): boolean {
  return isForeign(path) && nativeProblem() === undefined;
}

/** Rejects with the system's error or the signal's reason. Never settles while the file system hangs. */
export function connectForeign(path: string, signal: AbortSignal): Promise<Socket> {
  return oneAtATime(async () => {
    signal.throwIfAborted();
    const result = await connectInThread(path);
    if (result < 0) {
      const code = getSystemErrorName(result);
      throw Object.assign(new Error(`connect ${code} ${path}`), { code });
    }

    if (signal.aborted) closeSync(result);
    signal.throwIfAborted();
    // Errors are seen by the next read or write.
    return new Socket({ fd: result, readable: true, writable: true, allowHalfOpen: true }).on("error", () => undefined);
  });
}
