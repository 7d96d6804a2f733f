// Tells a target that is cut off from its storage but still reachable to terminate, and waits for its silence. Such a
// target may still run whatever needs no storage, such as a virtual IP. See "Storage fencing" in README.md.

import type { NodeIncarnation } from "../../kernel/messages.ts";
import type { FencerEffect } from "./contract.ts";
import { type Fence, levelOf } from "./fence.ts";
import { SURVIVOR_MS } from "./fenced-nodes.ts";
import { formatCutOff, isStorageLevel } from "./storage-fencing.ts";
import { deviceIds } from "./types.ts";

/**
 * Returns the effects that tell a cut-off target to terminate, and that watch for its silence. Returns undefined if the
 * level switches power, or if the target's time is up. A coordinator that is its own target watches nothing: it
 * terminates, and the next coordinator fences it.
 */
export function requestTermination(
  fence: Fence,
  { id: node, incarnation }: NodeIncarnation,
  isSelf: boolean,
  nowMs: number,
): readonly FencerEffect[] | undefined {
  const level = levelOf(fence);
  if (!isStorageLevel(level)) return undefined;

  const isFirst = fence.endsByMs === undefined;
  fence.endsByMs ??= nowMs + SURVIVOR_MS;
  if (nowMs >= fence.endsByMs) return undefined;

  fence.phase = "silence";
  const device = deviceIds(level);
  const text = formatCutOff(device, fence.target);
  return [
    ...(isFirst ? [{ type: "still-alive", node, incarnation, device, text, isStaying: false } as const] : []),
    ...(isSelf ? [] : [{ type: "watch", node, incarnation } as const]),
  ];
}
