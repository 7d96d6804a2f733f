// Default delays that decide the fence race of two partitioned nodes, unless pcmk_delay_* or priority-fencing-delay do.
// The node that runs more services goes first, and in a tie the lower id. Even the first waits briefly, so that a node
// which was only frozen can rejoin.
//
// Two nodes with the same delay would power each other off, and they learn of a move at different times. So they never
// swap their turns at once: one changes at a time, by way of a third turn. See docs/internals/quorum.md.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation, NodeId, View } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { effectiveQuorum } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { runsMoreServices } from "../even-split.ts";
import { readDevices } from "./devices.ts";

/** Time in which most devices cut the power. */
const SWITCHING_MS = 4_000;

/** For the lower and the higher id. */
export interface RaceDelays {
  readonly lowerMs: number;
  readonly higherMs: number;
}

export interface FenceRaceConfig {
  readonly self: NodeId;
  readonly quorum: (cib: Element) => QuorumConfig;
  readonly detectionTimeoutMs: number;
}

/** Tracks this node's turn while both nodes are together. A partition freezes it. */
export class FenceRace {
  readonly #config: FenceRaceConfig;
  #view: View | undefined;
  #peerIncarnation: Incarnation | undefined;
  /** The progress of the swap at `#sinceMs`. It moves towards `#goalMs` with the clock. */
  #swapMs = 0;
  #goalMs = 0;
  #sinceMs = 0;

  constructor(config: FenceRaceConfig) {
    this.#config = config;
  }

  /** Call after every change of the CIB or the quorum state. */
  observe(cib: Element, standing: QuorumState | undefined, nowMs: number): void {
    if (standing === undefined) return;
    const { view, established, primary } = standing;
    this.#view = view;
    this.#swapMs = this.#swapAt(nowMs);
    this.#sinceMs = nowMs;

    // A peer that has restarted begins at 0.
    const peer = view.members.find(({ id }) => id !== this.#config.self);
    if (peer !== undefined && peer.incarnation !== this.#peerIncarnation) {
      this.#peerIncarnation = peer.incarnation;
      this.#swapMs = 0;
    }

    const isTogether = established && primary && view.members.length === 2 && this.#isTwoNode(cib);
    this.#goalMs = isTogether ? swapGoalMs(cib, view, this.#config.detectionTimeoutMs) : this.#swapMs;
  }

  /** Undefined unless two_node applies. */
  delays(cib: Element, nowMs: number): RaceDelays | undefined {
    return this.#isTwoNode(cib) ? delaysAt(this.#swapAt(nowMs), this.#config.detectionTimeoutMs) : undefined;
  }

  #isTwoNode(cib: Element): boolean {
    return effectiveQuorum(this.#config.quorum(cib), this.#view).twoNode;
  }

  #swapAt(nowMs: number): number {
    const elapsedMs = nowMs - this.#sinceMs;
    return Math.min(Math.max(this.#goalMs, this.#swapMs - elapsedMs), this.#swapMs + elapsedMs);
  }
}

/** The delays in a view of both nodes, once the services have stayed where they are. */
export function settledDelays(cib: Element, view: View, detectionTimeoutMs: number): RaceDelays {
  return delaysAt(swapGoalMs(cib, view, detectionTimeoutMs), detectionTimeoutMs);
}

/** The time between two turns. The nodes notice a partition up to one detection timeout apart. */
function turnMs(detectionTimeoutMs: number): number {
  return detectionTimeoutMs + SWITCHING_MS;
}

function swapGoalMs(cib: Element, { members: [lower, higher] }: View, detectionTimeoutMs: number): number {
  if (lower === undefined || higher === undefined) return 0;
  return runsMoreServices(cib, [higher], [lower]) ? 2 * turnMs(detectionTimeoutMs) : 0;
}

/** The nodes can have the same turn only if their progress differs by a whole turn. */
function delaysAt(swapMs: number, detectionTimeoutMs: number): RaceDelays {
  const stepMs = turnMs(detectionTimeoutMs);
  const turns = (lower: number, higher: number): RaceDelays => ({
    lowerMs: detectionTimeoutMs + lower * stepMs,
    higherMs: detectionTimeoutMs + higher * stepMs,
  });

  if (swapMs <= 0) return turns(0, 1);
  if (swapMs < stepMs) return turns(2, 1);
  return swapMs < 2 * stepMs ? turns(2, 0) : turns(1, 0);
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
  return self < target ? delays.lowerMs : delays.higherMs;
}
