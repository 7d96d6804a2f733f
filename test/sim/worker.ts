// A process of the pool: runs the seeds that it is given, one after the other.

import type { InjectedBug } from "../../runtime/kernel/injected-bug.ts";
import type { Dials } from "./dials.ts";
import { INJECTED_BUGS } from "./injected-bugs.ts";
import { allLayers } from "./layers/all.ts";
import { kernelLayer } from "./layers/kernel.ts";
import { runSeed } from "./run.ts";
import { PLAIN_SETUP, type Setup } from "./setups.ts";
import { Wire } from "./wire.ts";

/** One seed and its options. */
export interface Task {
  readonly seed: number;
  readonly nodes: number | undefined;
  readonly minutes: number;
  readonly layer: "kernel" | "all";
  readonly codec: boolean;
  readonly setup: Partial<Setup>;
  readonly small: boolean;
  readonly remote?: boolean;
  readonly injectedBug: InjectedBug | undefined;
  /** Runs the bug's scenario without the bug. */
  readonly isControl?: boolean;
  /** Overrides of the drawn parameters. */
  readonly dials?: Partial<Dials> | undefined;
}

/** The task that searches for an injected bug in its scenario. */
export function taskFor(injectedBug: InjectedBug, seed: number): Task {
  const { nodes, minutes, layer, setup, remote = false } = INJECTED_BUGS[injectedBug];
  return {
    seed,
    nodes,
    minutes,
    layer,
    codec: false,
    setup: { ...PLAIN_SETUP, ...setup },
    small: false,
    remote,
    injectedBug,
  };
}

/** Runs one task in this process. */
export async function runTask(task: Task, print?: (line: string) => void) {
  const { seed, nodes, minutes, layer, codec, setup, small, remote = false, injectedBug, dials } = task;
  const bug = injectedBug === undefined ? undefined : INJECTED_BUGS[injectedBug];
  const begin = performance.now();
  const result = await runSeed({
    seed,
    minutes,
    layer: layer === "kernel" ? kernelLayer : allLayers,
    injectedBug: task.isControl === true ? undefined : injectedBug,
    setup,
    small,
    remote,
    turn: (drawn) => ({ ...(bug?.turn?.(drawn) ?? drawn), ...dials }),
    ordinary: bug !== undefined,
    ...(bug?.checker === undefined ? {} : { checker: bug.checker }),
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
