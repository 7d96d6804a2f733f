// Remembers fenced incarnations and their devices. If one turns up alive, its device has lied.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeLife } from "../../kernel/messages.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { onlyCutsOff } from "./cutting.ts";
import type { Fence } from "./fence.ts";
import type { StillAlive, Task } from "./terms.ts";
import { liedWords, type Trust } from "./trust.ts";

/** Time for a node that survived its fence to terminate. After that it is treated like any member. */
export const SURVIVOR_MS = 15_000;

interface Off {
  readonly node: NodeId;
  readonly life: Incarnation;
  readonly way: readonly Task[];
  heardSinceMs: number | undefined;
}

export class Offs {
  readonly #trust: Trust;
  readonly #offs = new Map<string, Off>();

  constructor(trust: Trust) {
    this.#trust = trust;
  }

  note(node: NodeId | undefined, { target, life, ways, way }: Fence): void {
    this.#offs.set(target, { node: node ?? 0, life, way: ways[way] ?? [], heardSinceMs: undefined });
  }

  /** Handles a fenced incarnation that is still reachable. */
  heard(
    target: string,
    { id: node, incarnation }: NodeLife,
    nowMs: number,
  ): readonly (StillAlive | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation })[] {
    const off = this.#offs.get(target);
    if (off?.life !== incarnation) return [];
    const device = off.way.map((task) => task.device.id).join(",");
    const about = { type: "still-alive", node, incarnation, device } as const;
    // It stopped its resources instead of being reset.
    if (onlyWatchdogs(off.way)) return [];
    const isCutOff = onlyCutsOff(off.way);
    // A cut-off node must reboot first, so it is told again.
    if (isCutOff && nowMs - (off.heardSinceMs ?? nowMs) >= SURVIVOR_MS) off.heardSinceMs = undefined;
    const isFirst = off.heardSinceMs === undefined;
    off.heardSinceMs ??= nowMs;
    const isStaying = nowMs - off.heardSinceMs >= SURVIVOR_MS;
    if (isStaying) this.#offs.delete(target);
    const text = isFirst ? this.#trust.contradicted(off.way, target) : liedWords(device, target);
    const alive: StillAlive = { ...about, isStaying, text };
    return [
      ...(isFirst || isStaying ? [alive] : []),
      ...(isStaying ? [] : [{ type: "watch", node, incarnation } as const]),
    ];
  }

  /** Self-fenced members that stopped their resources instead of being reset, and have rejoined. */
  returned(members: ReadonlyMap<NodeId, Incarnation>): readonly StillAlive[] {
    const back = [...this.#offs].filter(([, { node, life, way }]) => onlyWatchdogs(way) && members.get(node) === life);
    return back.map(([target, { node, life: incarnation, way }]) => {
      this.#offs.delete(target);
      const device = way.map((task) => task.device.id).join(",");
      const text = `${target} runs nothing and is back`;
      return { type: "still-alive", node, incarnation, device, text, isStaying: true };
    });
  }
}

export function onlyWatchdogs(way: readonly Task[]): boolean {
  return way.length > 0 && way.every((task) => task.device.type === WATCHDOG);
}
