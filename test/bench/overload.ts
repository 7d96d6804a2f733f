// What an overloaded machine does to a cluster: three nodes with services, monitors and changes, beside ever more busy loops, and then a failover
// among them. Corosync with Pacemaker does the same beside it, in the same minutes, where it is installed. All of it lives in a capsule
// (test/soak/chaos/capsule.ts); this is the part outside.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PROGRAM } from "../process/field.ts";
import { capsuleMissing, runInCapsule } from "../soak/chaos/capsule.ts";
import { textOption } from "./options.ts";

const DEFAULT_LOOPS = "2,4,10";
const DEFAULT_SECONDS = "30";

/** What the benchmark in the capsule is told. */
export interface OverloadOptions {
  readonly folder: string;
  readonly program: string;
  /** Busy loops for each processor, one measurement after the other. */
  readonly loops: readonly number[];
  /** How long each is watched before the failover. */
  readonly seconds: number;
}

/** Prints a line for each number of loops and each cluster. */
export async function benchOverload(options: readonly string[]): Promise<void> {
  const missing = capsuleMissing();
  if (missing !== undefined) {
    process.stderr.write(`This benchmark cannot run: ${missing}.\n`);
    process.exitCode = 1;
    return;
  }
  const option = (name: string, otherwise: string): string => textOption(options, name) ?? otherwise;
  const folder = mkdtempSync(join(tmpdir(), "systole-overload-"));
  const loops = option("loops", DEFAULT_LOOPS).split(",").map(Number);
  const told = { folder, program: PROGRAM, loops, seconds: Number(option("seconds", DEFAULT_SECONDS)) };
  const inside = fileURLToPath(new URL("./overload-inside.ts", import.meta.url));
  process.exitCode = await runInCapsule(inside, [JSON.stringify(told satisfies OverloadOptions)]);
  rmSync(folder, { recursive: true, force: true });
}
