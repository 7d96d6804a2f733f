// Preloaded into each thread of a daemon. It answers a connection with the bytes that survive a full garbage collection.
// If the client sends a path, it also writes a heap snapshot there.

const { rmSync } = require("node:fs");
const { createServer } = require("node:net");
const { hostname } = require("node:os");
const { join } = require("node:path");
const { text } = require("node:stream/consumers");
const { getHeapStatistics, writeHeapSnapshot } = require("node:v8");
const { isMainThread, threadId, threadName } = require("node:worker_threads");

const directory = process.env.SYSTOLE_HEAP_PROBES;

async function answer(socket) {
  const snapshotPath = await text(socket.iterator({ destroyOnReturn: false }));
  if (snapshotPath !== "") writeHeapSnapshot(snapshotPath);

  // Buffers that one collection has found dead are counted until the next.
  globalThis.gc();
  globalThis.gc({ type: "minor" });
  const { used_heap_size, external_memory } = getHeapStatistics();
  socket.end(`${used_heap_size + external_memory}`);
}

// The daemon is the child of its machine's init process. Its helpers may inherit the environment.
if (directory !== undefined && process.ppid === 1) {
  const path = join(directory, `${hostname()}.${isMainThread ? "main" : threadName || "worker"}.${threadId}`);
  rmSync(path, { force: true });
  createServer({ allowHalfOpen: true }, (socket) => void answer(socket.on("error", () => {})))
    .listen(path)
    .unref();
}
