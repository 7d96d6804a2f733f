// One node of three that measure their backend (backends.ts): only the thread that talks to the others, with a node's configuration. The first node
// sends messages of 1 KB to the others in turn for some seconds, and tells its parent how many arrived in a second. The others answer each eighth.

import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import type { NodeId } from "../../runtime/kernel/membership/view.ts";
import type { FromNetwork, NetworkStart, ToNetwork } from "../../runtime/node/network/worker-protocol.ts";

/** As it is built, so that nothing has to be translated first. */
const PULSE = fileURLToPath(new URL("../../dist/pulse.mjs", import.meta.url));
const MESSAGE = new Uint8Array(1_024);
const ANSWER = new Uint8Array(1);
const ANSWERED = 8;
/** So many are under way to each of the others. */
const WINDOW = 256;
const ALIVE_MS = 200;

/** From the parent. */
export interface Talk {
  readonly start: NetworkStart;
  readonly seconds: number;
}

process.on("disconnect", () => process.exit());
const { start, seconds } = await new Promise<Talk>((resolve) => process.once("message", resolve));
const pulse = new Worker(PULSE, { workerData: start, execArgv: [] });
const tell = (message: ToNetwork): void => pulse.postMessage(message);
setInterval(() => tell({ type: "alive" }), ALIVE_MS);

const isSender = start.self.number === 1;
/** By node: messages from it, or to it and not yet answered. */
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
  tell({ type: "submit", messages });
}

function take(from: NodeId): void {
  const count = counts.get(from) ?? 0;
  if (!isSender) {
    counts.set(from, count + 1);
    if ((count + 1) % ANSWERED === 0) tell({ type: "submit", messages: [{ to: from, bytes: ANSWER }] });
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

pulse.on("message", (message: FromNetwork) => {
  if (message.type === "failed") throw new Error(message.message);
  if (message.type === "deliver") take(message.from);
  if (message.type !== "view" || message.view.members.length <= start.peers.length) return;
  others = start.peers.map(({ number }) => number);
  // What was under way in the view before is lost.
  counts.clear();
  if (!isSender) return;
  beganMs ??= performance.now();
  fill();
});
