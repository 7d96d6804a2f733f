// A process of the pool: runs the seeds that it is given, one after the other.

import type { InjectedBug } from "./bugs/patches.ts";
import { withBug } from "./bugs/switch.ts";
import type { Dials } from "./dials.ts";
import { INJECTED_BUGS } from "./injected-bugs.ts";
import { allLayers } from "./layers/all.ts";
import { kernelLayer } from "./layers/kernel.ts";
import { type RunOptions, runSeed } from "./run.ts";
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

/** Runs one task in this process. A task with a bug needs the patched build of this module: see bugs/build.ts. */
export async function runTask(task: Task, print?: (line: string) => void) {
  const { seed, nodes, minutes, layer, codec, setup, small, remote = false, injectedBug, dials } = task;
  const bug = injectedBug === undefined ? undefined : INJECTED_BUGS[injectedBug];
  const activeBug = task.isControl === true ? undefined : injectedBug;
  const options: RunOptions = {
    seed,
    minutes,
    layer: layer === "kernel" ? kernelLayer : allLayers,
    setup,
    small,
    remote,
    turn: (drawn) => ({ ...(bug?.turn?.(drawn) ?? drawn), ...dials }),
    ordinary: bug !== undefined,
    ...(bug?.checker === undefined ? {} : { checker: bug.checker }),
    ...(nodes === undefined ? {} : { nodes }),
    ...(codec ? { wire: new Wire() } : {}),
    ...(print === undefined ? {} : { print }),
    ...(activeBug === undefined ? {} : { maxViolations: 1 }),
  };

  const begin = performance.now();
  const result = await withBug(activeBug, () => runSeed(options));
  return { result, tookMs: performance.now() - begin };
}

if (process.send !== undefined) {
  process.on("message", (task: Task) => {
    runTask(task).then(({ result, tookMs }) => process.send?.({ result: { ...result, tail: [] }, tookMs }));
  });
}
