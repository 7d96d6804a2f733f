// The simulated part of the product: the kernel alone, or everything.

import type { KernelInitial } from "../../runtime/kernel/kernel.ts";
import type { Incarnation } from "../../runtime/kernel/membership/view.ts";
import type { SimNode } from "../../runtime/sim/environment.ts";
import type { Computer } from "./computer.ts";
import type { Checker, Facts } from "./observations.ts";
import type { Setup } from "./setups.ts";
import type { World } from "./world.ts";

export interface Layer {
  readonly name: "kernel" | "all";
  /** Makes what runs in a process's main thread. */
  createNode(world: World, computer: Computer, incarnation: Incarnation, initial: KernelInitial): SimNode;
  /** Fresh for one run. */
  makeCheckers(setup: Setup): Checker[];
  /** Describes what has not converged yet; undefined if everything has. */
  whatIsMissing(facts: Facts): string | undefined;
}
