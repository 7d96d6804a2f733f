// Test program: a client of the Corosync daemon in its namespaces, controlled by its parent (corosync-daemons.ts).

import type { CorosyncEvent, CorosyncGroup, CorosyncNode, CorosyncProcess } from "systole/sdk";
import { openCorosync } from "../../runtime/plugin-host/corosync/client.ts";

/** Commands from the parent. */
export type ToClient =
  | { readonly type: "nodes" }
  | { readonly type: "join"; readonly group: string }
  | { readonly type: "send"; readonly bytes: Uint8Array }
  /** Keeps this many messages in flight from now on, without reporting them. Zero ends the flood. */
  | { readonly type: "pour"; readonly messages: number }
  | { readonly type: "close" }
  /** Barrier: replies `here` once all earlier commands are done. */
  | { readonly type: "call" };

/** Messages to the parent. */
export type FromClient =
  | { readonly type: "event"; readonly event: CorosyncEvent }
  | { readonly type: "nodes"; readonly nodes: readonly CorosyncNode[] }
  | { readonly type: "joined"; readonly self: CorosyncProcess }
  | { readonly type: "closed" }
  | { readonly type: "here" }
  | { readonly type: "refused"; readonly text: string };

const sendToParent = (message: FromClient): void => void process.send?.(message);
const corosync = openCorosync((text) => process.stderr.write(`${text}\n`));
let group: CorosyncGroup | undefined;
let isPouring = false;
const DROP = new Uint8Array(500);

function onEvent(event: CorosyncEvent): void {
  if (!isPouring) sendToParent({ type: "event", event });
  else if (event.type === "message") group?.send(DROP);
}

async function obey(order: ToClient): Promise<void> {
  if (order.type === "nodes") sendToParent({ type: "nodes", nodes: await corosync.nodes() });
  if (order.type === "join") {
    group = await corosync.join(order.group, onEvent);
    sendToParent({ type: "joined", self: group.self });
  }
  if (order.type === "send") group?.send(order.bytes);
  if (order.type === "pour") {
    isPouring = order.messages > 0;
    for (let count = 0; count < order.messages; count += 1) group?.send(DROP);
  }
  if (order.type === "call") sendToParent({ type: "here" });
  if (order.type === "close") {
    await group?.close();
    sendToParent({ type: "closed" });
  }
}

process.on("message", (order: ToClient) => {
  obey(order).catch((error: unknown) =>
    sendToParent({ type: "refused", text: error instanceof Error ? error.message : String(error) }),
  );
});
process.on("disconnect", () => process.exit());
