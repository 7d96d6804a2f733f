// Lives that count as off, and who has said so: if one of them is heard again, its device has lied.

import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeLife } from "../../kernel/messages.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { onlyCutsOff } from "./cutting.ts";
import type { Fence } from "./fence.ts";
import type { StillAlive, Task } from "./terms.ts";
import { liedWords, type Trust } from "./trust.ts";

/** A node that has survived its fence is told so, and ends within this; if not, it is a member like others. */
export const SURVIVOR_MS = 15_000;

interface Off {
  readonly node: NodeId;
  readonly life: Incarnation;
  readonly way: readonly Task[];
  heardSinceMs: number | undefined;
}

/** The last life of each node that was read as off from here, by the node's name. */
export class Offs {
  readonly #trust: Trust;
  readonly #offs = new Map<string, Off>();

  constructor(trust: Trust) {
    this.#trust = trust;
  }

  note(node: NodeId | undefined, { target, life, ways, way }: Fence): void {
    this.#offs.set(target, { node: node ?? 0, life, way: ways[way] ?? [], heardSinceMs: undefined });
  }

  /** The pulse hears this life; what follows from it. */
  heard(
    target: string,
    { id: node, incarnation }: NodeLife,
    nowMs: number,
  ): readonly (StillAlive | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation })[] {
    const off = this.#offs.get(target);
    if (off?.life !== incarnation) return [];
    const device = off.way.map((task) => task.device.id).join(",");
    const about = { type: "still-alive", node, incarnation, device } as const;
    // It has stopped everything instead of being reset.
    if (onlyWatchdogs(off.way)) return [];
    const isCutOff = onlyCutsOff(off.way);
    // Who was cut off is no member like others before it has rebooted: it is told again.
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

  /** Members that were fenced by their watchdogs, have stopped everything instead of being reset, and are back. */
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

/** Nothing was switched on this way: it was only waited for long enough. */
export function onlyWatchdogs(way: readonly Task[]): boolean {
  return way.length > 0 && way.every((task) => task.device.type === WATCHDOG);
}
