// A process of the pool: runs the seeds that it is given, one after the other.

import type { InjectedBug } from "../../runtime/kernel/planted-fault.ts";
import type { Dials } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import { kernelLayer } from "./layers/kernel.ts";
import { PLANTED } from "./planted.ts";
import { runSeed } from "./run.ts";
import { PLAIN_SETUP, type Setup } from "./setups.ts";
import { Wire } from "./wire.ts";

/** One seed, and how. */
export interface Task {
  readonly seed: number;
  readonly nodes: number | undefined;
  readonly minutes: number;
  readonly layer: "kernel" | "all";
  readonly codec: boolean;
  readonly setup: Partial<Setup>;
  readonly small: boolean;
  readonly planted: InjectedBug | undefined;
  /** The world of that bug, without the bug. */
  readonly isControl?: boolean;
  /** Put in the place of what the seed has drawn. */
  readonly dials?: Partial<Dials> | undefined;
}

/** The task that looks for an injected bug, in the worlds that its row describes. */
export function taskFor(planted: InjectedBug, seed: number): Task {
  const { nodes, minutes, layer, setup } = PLANTED[planted];
  return { seed, nodes, minutes, layer, codec: false, setup: { ...PLAIN_SETUP, ...setup }, small: false, planted };
}

/** Runs one task in this process. */
export async function runTask(task: Task, print?: (line: string) => void) {
  const { seed, nodes, minutes, layer, codec, setup, small, planted, dials } = task;
  const mistake = planted === undefined ? undefined : PLANTED[planted];
  const begin = performance.now();
  const result = await runSeed({
    seed,
    minutes,
    layer: layer === "kernel" ? kernelLayer : allLayers,
    planted: task.isControl === true ? undefined : planted,
    setup,
    small,
    turn: (drawn) => ({ ...(mistake?.turn?.(drawn) ?? drawn), ...dials }),
    ordinary: mistake !== undefined,
    ...(mistake?.checker === undefined ? {} : { checker: mistake.checker }),
    ...(nodes === undefined ? {} : { nodes }),
    ...(codec ? { wire: new Wire() } : {}),
    ...(print === undefined ? {} : { print }),
  });
  return { result, tookMs: performance.now() - begin };
}

if (process.send !== undefined) {
  process.on("message", (task: Task) => {
    runTask(task).then(({ result, tookMs }) => process.send?.({ result: { ...result, tail: [] }, tookMs }));
  });
}
