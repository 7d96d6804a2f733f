// Two nodes that lose sight of each other both switch the other one off. So that one of them survives, the one with the higher id waits longer,
// unless the configuration has delays of its own, or the priorities of their resources decide (priority-fencing-delay). The other one waits a moment, too: if one of them was only frozen, they are together again by then.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { Standing } from "../../kernel/messages.ts";
import { effectiveQuorum } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/terms.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { readDevices } from "./devices.ts";

/** In which most devices have cut the power. */
const SWITCHING_MS = 4_000;

/** How long the node with the lower id waits, and the other one. */
export interface DuelWaits {
  readonly firstMs: number;
  readonly secondMs: number;
}

/** Undefined where no two nodes can go on alone. Both notice the silence within the detection time, not at the same moment. */
export function duelWaits(
  config: QuorumConfig,
  detectionTimeoutMs: number,
  standing?: Standing,
): DuelWaits | undefined {
  if (!effectiveQuorum(config, standing?.view).twoNode) return undefined;
  return { firstMs: detectionTimeoutMs, secondMs: 2 * detectionTimeoutMs + SWITCHING_MS };
}

/** How long this node waits before it fences the other one; 0 where somebody has decided who comes first, perhaps with the device of the other node. */
export function duelWaitMs(
  waits: DuelWaits | undefined,
  self: NodeId,
  target: NodeId | undefined,
  cib: Element,
  moment?: Moment,
): number {
  if (waits === undefined || target === undefined) return 0;
  const hasDelays = readDevices(cib, moment)
    .flatMap((device) => [device, ...(device.byNode?.values() ?? [])])
    .some(({ settings }) => settings["pcmk_delay_base"] !== undefined || settings["pcmk_delay_max"] !== undefined);
  if (hasDelays) return 0;
  return self < target ? waits.firstMs : waits.secondMs;
}
