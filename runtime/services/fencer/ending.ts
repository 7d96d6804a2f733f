// Tells a target that is cut off from its storage but still reachable to terminate, and waits for its silence.

import type { NodeLife } from "../../kernel/messages.ts";
import type { FencerEffect } from "./contract.ts";
import { cutOffWords, onlyCutsOff } from "./cutting.ts";
import { type Fence, wayOf } from "./fence.ts";
import { SURVIVOR_MS } from "./offs.ts";

/** Undefined for power fencing, or after the time limit. A coordinator that is its own target terminates, and the next one fences it. */
export function toldToEnd(
  fence: Fence,
  { id: node, incarnation }: NodeLife,
  isSelf: boolean,
  nowMs: number,
): readonly FencerEffect[] | undefined {
  const way = wayOf(fence);
  if (!onlyCutsOff(way)) return undefined;
  const isFirst = fence.endsByMs === undefined;
  fence.endsByMs ??= nowMs + SURVIVOR_MS;
  if (nowMs >= fence.endsByMs) return undefined;
  fence.phase = "silence";
  const device = way.map((task) => task.device.id).join(",");
  const text = cutOffWords(device, fence.target);
  return [
    ...(isFirst ? [{ type: "still-alive", node, incarnation, device, text, isStaying: false } as const] : []),
    ...(isSelf ? [] : [{ type: "watch", node, incarnation } as const]),
  ];
}
