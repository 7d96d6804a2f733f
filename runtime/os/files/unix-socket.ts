// Connects to a Unix socket on a file system that may hang (a foreign one: see mounts.ts). Node.js would connect in the
// calling thread, and block it while the kernel asks that file system for permission. So this connects in one of
// libuv's threads.

import { closeSync } from "node:fs";
import { Socket } from "node:net";
import { getSystemErrorName } from "node:util";
import { concurrencyLimit } from "../concurrency.ts";
import { connectInThread } from "../native.ts";

/** One connection at a time, because each that hangs occupies one of libuv's threads. */
const oneAtATime = concurrencyLimit(1);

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
