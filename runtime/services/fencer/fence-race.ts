// Computes the default delays of the fence race, in which two partitioned nodes try to fence each other. A configured
// pcmk_delay_* or priority-fencing-delay replaces them.
//
// Each node waits for its turn. The node that runs more services has the first turn, and in a tie the one with the
// lower id. Even the first waits briefly, so that a peer which was only frozen can rejoin. A turn lasts until the
// devices have cut the power. That time comes from the configuration and the release alone, so no plugin has to be
// loaded for it.
//
// When services move, the nodes swap their turns. But they learn of the move at different times, and two nodes with the
// same turn would power each other off. So the swap goes in steps, by way of a third turn, and only one node changes in
// each step. runtime/kernel/quorum/README.md has the table.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId, View, ViewMember } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { effectiveQuorum } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { runsMoreServices } from "../even-split.ts";
import { mayCall } from "./callers.ts";
import type { RaceDelays } from "./contract.ts";
import { deviceDelayMs, deviceOn, type FenceDevice, readDevices, serves, USUAL_SWITCH_MS } from "./devices.ts";
import { levelsFor } from "./fence.ts";

/** What the length of a turn depends on. */
export interface RaceSetup {
  readonly cib: Element;
  readonly nodes: readonly { readonly name: string }[];
  readonly detectionTimeoutMs: number;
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
  #peer: ViewMember | undefined;
  /**
   * The progress of the swap at `#sinceMs`: 0 if the lower id is first, two steps if the higher id is. It moves towards
   * `#goalMs` as fast as the clock.
   */
  #swapMs = 0;
  #goalMs = 0;
  #sinceMs = 0;

  constructor(config: FenceRaceConfig) {
    this.#config = config;
  }

  /** Updates the goal of the swap. Call it after every change of the CIB or the quorum state. */
  observe(cib: Element, quorumState: QuorumState | undefined, nowMs: number): void {
    if (quorumState === undefined) return;
    const { view, established, primary } = quorumState;
    this.#view = view;
    this.#swapMs = this.#swapAt(nowMs);
    this.#sinceMs = nowMs;

    // A peer that has restarted begins at 0, so this node does too.
    const peer = view.members.find(({ id }) => id !== this.#config.self);
    if (peer !== undefined && peer.incarnation !== this.#peer?.incarnation) {
      this.#peer = peer;
      this.#swapMs = 0;
    }

    const isTogether = established && primary && view.members.length === 2 && this.#isTwoNode(cib);
    this.#goalMs = isTogether ? swapGoalMs(cib, view, this.#config.detectionTimeoutMs) : this.#swapMs;
  }

  /** The current delays of both nodes. Undefined unless two_node applies. */
  delays(cib: Element, nowMs: number): RaceDelays | undefined {
    if (!this.#isTwoNode(cib)) return undefined;

    const { quorum, detectionTimeoutMs } = this.#config;
    const setup = { cib, nodes: quorum(cib).nodes, detectionTimeoutMs };
    return delaysAt(this.#swapAt(nowMs), setup);
  }

  #isTwoNode(cib: Element): boolean {
    return effectiveQuorum(this.#config.quorum(cib), this.#view).twoNode;
  }

  #swapAt(nowMs: number): number {
    const elapsedMs = nowMs - this.#sinceMs;
    return Math.min(Math.max(this.#goalMs, this.#swapMs - elapsedMs), this.#swapMs + elapsedMs);
  }
}

/** The delays in a view of both nodes, once any swap is complete. */
export function settledDelays(setup: RaceSetup, view: View): RaceDelays {
  return delaysAt(swapGoalMs(setup.cib, view, setup.detectionTimeoutMs), setup);
}

/** The time between two turns. The nodes notice a partition up to one detection timeout apart. */
export function turnMs(setup: RaceSetup): number {
  return setup.detectionTimeoutMs + switchMs(setup);
}

/**
 * The length of a turn with usual devices. It is also the length of one step of a swap, whatever the devices are, so
 * nodes that disagree about the devices still agree on which is first.
 */
function usualTurnMs(detectionTimeoutMs: number): number {
  return detectionTimeoutMs + USUAL_SWITCH_MS;
}

/** How long the slower of the two fences takes to cut the power. The devices of a level are switched in sequence. */
export function switchMs(setup: RaceSetup): number {
  const sums = firstLevels(setup).map(({ devices }) =>
    devices.reduce((sum, { slowSwitchMs = 0 }) => sum + slowSwitchMs, 0),
  );
  return Math.max(USUAL_SWITCH_MS, ...sums);
}

/** The devices that each node tries first against the other. A slow fallback must not delay every failover. */
function firstLevels({ cib, nodes }: RaceSetup): { target: string; devices: FenceDevice[] }[] {
  return nodes.map(({ name: target }) => {
    const caller = nodes.find(({ name }) => name !== target)?.name ?? "";
    const levels = levelsFor(cib, target, (device) => serves(device, target));
    const first = levels.find((level) => level.every(({ device }) => mayCall(caller, device, target, "off"))) ?? [];
    return { target, devices: first.map(({ device }) => deviceOn(device, caller)) };
  });
}

function swapGoalMs(cib: Element, { members: [lower, higher] }: View, detectionTimeoutMs: number): number {
  if (lower === undefined || higher === undefined) return 0;
  return runsMoreServices(cib, [higher], [lower]) ? 2 * usualTurnMs(detectionTimeoutMs) : 0;
}

/**
 * The delays at this progress of the swap. Two nodes can have the same turn only if their progress differs by a whole
 * step.
 */
function delaysAt(swapMs: number, setup: RaceSetup): RaceDelays {
  const { detectionTimeoutMs } = setup;
  const stepMs = usualTurnMs(detectionTimeoutMs);
  const lengthMs = turnMs(setup);
  const turns = (lower: number, higher: number): RaceDelays => ({
    lowerMs: detectionTimeoutMs + lower * lengthMs,
    higherMs: detectionTimeoutMs + higher * lengthMs,
  });

  // The turns of the lower and the higher id, counted from 0. They go from (0, 1) by way of (2, 1) and (2, 0) to (1,
  // 0).
  if (swapMs <= 0) return turns(0, 1);
  if (swapMs < stepMs) return turns(2, 1);
  return swapMs < 2 * stepMs ? turns(2, 0) : turns(1, 0);
}

/**
 * This node's default delay before it fences `target`. It is 0 if any device has a configured delay, even a device that
 * only the other node uses.
 */
export function raceDelayMs(
  delays: RaceDelays | undefined,
  self: NodeId,
  target: NodeId | undefined,
  cib: Element,
  moment?: Moment,
): number {
  if (delays === undefined || target === undefined || hasDeviceDelays(cib, moment)) return 0;
  return self < target ? delays.lowerMs : delays.higherMs;
}

function hasDeviceDelays(cib: Element, moment: Moment | undefined): boolean {
  return readDevices(cib, moment)
    .flatMap((device) => [device, ...(device.byNode?.values() ?? [])])
    .some(({ settings }) => settings["pcmk_delay_base"] !== undefined || settings["pcmk_delay_max"] !== undefined);
}

/** The time by which a configured delay lets one node fence before the other. */
export interface HeadStart {
  readonly durationMs: number;
  readonly source: "device-delay" | "priority-delay";
}

/** The head start from configured delays, if it is shorter than the time that the devices need to cut the power. */
export function shortHeadStart(setup: RaceSetup, moment: Moment): HeadStart | undefined {
  const { priorityFencingMs } = propertiesOf(setup.cib, moment);
  const hasDelays = hasDeviceDelays(setup.cib, moment);
  if (!hasDelays && priorityFencingMs <= 0) return undefined;

  // The two delays may favour different nodes.
  const durationMs = hasDelays ? Math.abs(deviceHeadStartMs(setup) - priorityFencingMs) : priorityFencingMs;
  return durationMs < switchMs(setup)
    ? { durationMs, source: hasDelays ? "device-delay" : "priority-delay" }
    : undefined;
}

/** The expected head start from the devices' delays. On average, two random delays differ by a third of their range. */
function deviceHeadStartMs(setup: RaceSetup): number {
  const delays = firstLevels(setup).map(({ target, devices: [device] }) => {
    const delayMs = (share: number): number => (device === undefined ? 0 : deviceDelayMs(device, target, () => share));
    return { meanMs: delayMs(0.5), rangeMs: delayMs(1) - delayMs(0) };
  });

  const means = delays.map(({ meanMs }) => meanMs);
  return Math.max(Math.max(...means) - Math.min(...means), ...delays.map(({ rangeMs }) => rangeMs / 3));
}
