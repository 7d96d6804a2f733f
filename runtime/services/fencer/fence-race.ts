// Default delays that decide the fence race of two partitioned nodes: the higher id waits longer, unless pcmk_delay_* or priority-fencing-delay decide. The
// lower id waits briefly too, so that a node which was only frozen can rejoin.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { effectiveQuorum } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { readDevices } from "./devices.ts";

/** Time in which most devices cut the power. */
const SWITCHING_MS = 4_000;

/** For the lower and the higher id. */
export interface RaceDelays {
  readonly firstMs: number;
  readonly secondMs: number;
}

/** Undefined unless two_node applies. The nodes notice the failure up to one detection timeout apart. */
export function raceDelays(
  config: QuorumConfig,
  detectionTimeoutMs: number,
  standing?: QuorumState,
): RaceDelays | undefined {
  return effectiveQuorum(config, standing?.view).twoNode ? twoNodeDelays(detectionTimeoutMs) : undefined;
}

export function twoNodeDelays(detectionTimeoutMs: number): RaceDelays {
  return { firstMs: detectionTimeoutMs, secondMs: 2 * detectionTimeoutMs + SWITCHING_MS };
}

/** 0 if any device has a configured delay, even the other node's. */
export function raceDelayMs(
  delays: RaceDelays | undefined,
  self: NodeId,
  target: NodeId | undefined,
  cib: Element,
  moment?: Moment,
): number {
  if (delays === undefined || target === undefined) return 0;
  const hasDelays = readDevices(cib, moment)
    .flatMap((device) => [device, ...(device.byNode?.values() ?? [])])
    .some(({ settings }) => settings["pcmk_delay_base"] !== undefined || settings["pcmk_delay_max"] !== undefined);
  if (hasDelays) return 0;
  return self < target ? delays.firstMs : delays.secondMs;
}
