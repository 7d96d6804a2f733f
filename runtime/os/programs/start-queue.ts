// Queues the starts of resources' services and programs. A spawn blocks the thread until the program is loaded, so each
// turn of the event loop makes at most one, and other work runs in between.
//
// Fence agents, alert programs and sandboxes bypass the queue, so that they never wait behind resources.

import { type Child, type ChildRequest, spawnChild } from "./child.ts";

/** Module state, because the thread that it protects serves the whole node. */
const queue = new Set<() => void>();
let hasSpawnedThisTurn = false;

function spawnNext(): void {
  const [spawn] = queue;
  if (spawn === undefined || hasSpawnedThisTurn) return;

  hasSpawnedThisTurn = true;
  setImmediate(() => {
    hasSpawnedThisTurn = false;
    spawnNext();
  });
  spawn();
}

/**
 * Rejects with the system's error, or with the signal's reason if it aborts in the queue. No process starts after the
 * abort.
 */
export function spawnInTurn(request: ChildRequest, signal: AbortSignal): Promise<Child> {
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      queue.delete(spawn);
      reject(signal.reason);
    };
    const spawn = (): void => {
      queue.delete(spawn);
      signal.removeEventListener("abort", onAbort);
      resolve(spawnChild(request));
    };

    signal.addEventListener("abort", onAbort, { once: true });
    queue.add(spawn);
    spawnNext();
  });
}
