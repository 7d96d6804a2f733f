// One of the three nodes of the backend benchmark (backends.ts): only the network thread, with a node's configuration.
// The first node sends 1 KB messages round-robin for some seconds and reports the throughput to its parent. The others
// acknowledge every eighth message.

import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import type { NodeId } from "../../runtime/kernel/membership/view.ts";
import type { FromNetwork, NetworkStart, ToNetwork } from "../../runtime/node/network/worker-protocol.ts";

/** The built file, so that nothing has to be transpiled first. */
const NETWORK_THREAD = fileURLToPath(new URL("../../dist/pulse.mjs", import.meta.url));
const MESSAGE = new Uint8Array(1_024);
const ANSWER = new Uint8Array(1);
const ANSWERED = 8;
/** Messages in flight to each peer. */
const WINDOW = 256;
const ALIVE_MS = 200;

/** Message from the parent. */
export interface Talk {
  readonly start: NetworkStart;
  readonly seconds: number;
}

// process.exit() would stop the network thread in a callback of Corosync's library, which aborts with a stack trace.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
const { start, seconds } = await new Promise<Talk>((resolve) => process.once("message", resolve));
const networkThread = new Worker(NETWORK_THREAD, { workerData: start, execArgv: [] });
const post = (message: ToNetwork): void => networkThread.postMessage(message);
setInterval(() => post({ type: "alive" }), ALIVE_MS);

const isSender = start.self.number === 1;
/** Per node: messages received from it, or sent to it and not yet acknowledged. */
const counts = new Map<NodeId, number>();
let others: readonly NodeId[] = [];
let arrived = 0;
let beganMs: number | undefined;

function fill(): void {
  const messages: { to: NodeId; bytes: Uint8Array }[] = [];
  for (const to of others) {
    for (let under = counts.get(to) ?? 0; under < WINDOW; under += 1) messages.push({ to, bytes: MESSAGE });
    counts.set(to, WINDOW);
  }
  post({ type: "submit", messages });
}

function take(from: NodeId): void {
  const count = counts.get(from) ?? 0;
  if (!isSender) {
    counts.set(from, count + 1);
    if ((count + 1) % ANSWERED === 0) post({ type: "submit", messages: [{ to: from, bytes: ANSWER }] });
    return;
  }
  arrived += ANSWERED;
  counts.set(from, count - ANSWERED);
  const tookMs = performance.now() - (beganMs ?? 0);
  if (tookMs < seconds * 1_000) fill();
  else {
    process.send?.(Math.round((arrived / tookMs) * 1_000));
    process.disconnect();
  }
}

networkThread.on("message", (message: FromNetwork) => {
  if (message.type === "failed") throw new Error(message.message);
  if (message.type === "deliver") take(message.from);
  if (message.type !== "view" || message.view.members.length <= start.peers.length) return;
  others = start.peers.map(({ number }) => number);
  // Messages in flight in the previous view are lost.
  counts.clear();
  if (!isSender) return;
  beganMs ??= performance.now();
  fill();
});
