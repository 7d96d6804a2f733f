// Remembers the incarnation that each fence has ended, and the devices that were used. If such an incarnation turns up
// alive, a power device has lied, or the node was only cut off from its storage.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeIncarnation } from "../../kernel/messages.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import type { Fence } from "./fence.ts";
import { isStorageLevel } from "./storage-fencing.ts";
import { type DeviceTrust, formatFalseOff } from "./trust.ts";
import { deviceIds, type LevelEntry, type StillAlive } from "./types.ts";

/** Time for a node that survived its fence to terminate. After that it is treated like any member. */
export const SURVIVOR_MS = 15_000;

interface FencedNode {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly level: readonly LevelEntry[];
  /** When the incarnation was first found alive after its fence. */
  aliveSinceMs: number | undefined;
}

export class FencedNodes {
  readonly #trust: DeviceTrust;
  readonly #fenced = new Map<string, FencedNode>();

  constructor(trust: DeviceTrust) {
    this.#trust = trust;
  }

  note(node: NodeId | undefined, { target, incarnation, levels, levelIndex: level }: Fence): void {
    this.#fenced.set(target, { node: node ?? 0, incarnation, level: levels[level] ?? [], aliveSinceMs: undefined });
  }

  /**
   * Handles a fenced incarnation that is still reachable. Returns the report "still-alive" when it is first found and
   * when `SURVIVOR_MS` has passed, and until then a request to go on watching it.
   */
  foundAlive(
    target: string,
    { id: node, incarnation }: NodeIncarnation,
    nowMs: number,
  ): readonly (StillAlive | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation })[] {
    const fenced = this.#fenced.get(target);
    if (fenced?.incarnation !== incarnation) return [];
    const device = deviceIds(fenced.level);
    const about = { type: "still-alive", node, incarnation, device } as const;

    // A node that was fenced by its watchdog may rightly be alive: it has stopped its resources instead of being reset.
    if (onlyWatchdogs(fenced.level)) return [];

    const isCutOff = isStorageLevel(fenced.level);

    // A cut-off node must reboot before it is treated like any member, so it is told again to terminate.
    if (isCutOff && nowMs - (fenced.aliveSinceMs ?? nowMs) >= SURVIVOR_MS) fenced.aliveSinceMs = undefined;

    const isFirst = fenced.aliveSinceMs === undefined;
    fenced.aliveSinceMs ??= nowMs;
    const isStaying = nowMs - fenced.aliveSinceMs >= SURVIVOR_MS;
    if (isStaying) this.#fenced.delete(target);

    const text = isFirst ? this.#trust.contradicted(fenced.level, target) : formatFalseOff(device, target);
    const alive: StillAlive = { ...about, isStaying, text };
    return [
      ...(isFirst || isStaying ? [alive] : []),
      ...(isStaying ? [] : [{ type: "watch", node, incarnation } as const]),
    ];
  }

  /** Self-fenced members that stopped their resources instead of being reset, and have rejoined. */
  returned(members: ReadonlyMap<NodeId, Incarnation>): readonly StillAlive[] {
    const back = [...this.#fenced].filter(
      ([, { node, incarnation, level }]) => onlyWatchdogs(level) && members.get(node) === incarnation,
    );
    return back.map(([target, { node, incarnation, level }]) => {
      this.#fenced.delete(target);
      const device = deviceIds(level);
      const text = `${target} runs nothing and is back`;
      return { type: "still-alive", node, incarnation, device, text, isStaying: true };
    });
  }
}

export function onlyWatchdogs(level: readonly LevelEntry[]): boolean {
  return level.length > 0 && level.every((entry) => entry.device.type === WATCHDOG);
}
