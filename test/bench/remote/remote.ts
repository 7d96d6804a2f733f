// Benchmarks the growth of a cluster of three members with its remote nodes, each of which runs one service.

import { requires } from "../../lab/requires.ts";
import { numberOption, numbersOption } from "../options.ts";
import { benchRealNodes } from "./real.ts";
import { benchSimulatedNodes } from "./simulated.ts";

/** Prints a line for each size. A size of 0 leaves that part out. */
export async function benchRemote(options: readonly string[]): Promise<void> {
  const sizes = (name: string, otherwise: readonly number[]): number[] =>
    numbersOption(options, name, otherwise)
      .filter((size) => size > 0)
      .sort((a, b) => a - b);
  const [real, simulated] = [sizes("nodes", [10, 25, 50]), sizes("simulated", [100, 300, 1_000])];
  if ([...real, ...simulated].includes(1)) throw new Error("A failover needs at least two remote nodes.");

  await benchSimulatedNodes(simulated);
  if (real.length === 0) return;

  const lacking = requires("namespaces");
  if (lacking) throw new Error(lacking);
  await benchRealNodes(real, numberOption(options, "seconds", 10), numberOption(options, "runs", 3));
}
