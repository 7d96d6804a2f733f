// Benchmarks a cluster on an overloaded machine: three nodes with services, monitors and changes under increasing CPU
// load, followed by a failover under that load. Corosync and Pacemaker, if installed, run the same workload
// concurrently. Everything runs in private namespaces; this file is the launcher.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PROGRAM } from "../lab/cluster.ts";
import { runInNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { CHAOS } from "../soak/chaos/rig.ts";
import { textOption } from "./options.ts";

const DEFAULT_LOOPS = "2,4,10";
const DEFAULT_SECONDS = "30";

/** Options of overload-inside.ts. */
export interface OverloadOptions {
  readonly folder: string;
  readonly program: string;
  /** Busy loops per CPU, one entry per measurement. */
  readonly loops: readonly number[];
  /** Duration of each measurement before the failover. */
  readonly seconds: number;
}

/** Prints a line for each number of loops and each cluster. */
export async function benchOverload(options: readonly string[]): Promise<void> {
  const missing = requires(...CHAOS);
  if (missing) {
    process.stderr.write(`This benchmark cannot run: ${missing}.\n`);
    process.exitCode = 1;
    return;
  }
  const option = (name: string, otherwise: string): string => textOption(options, name) ?? otherwise;
  const directory = mkdtempSync(join(tmpdir(), "systole-overload-"));
  const loops = option("loops", DEFAULT_LOOPS).split(",").map(Number);
  const insideOptions = {
    folder: directory,
    program: PROGRAM,
    loops,
    seconds: Number(option("seconds", DEFAULT_SECONDS)),
  };
  const inside = fileURLToPath(new URL("./overload-inside.ts", import.meta.url));
  process.exitCode = await runInNamespaces(inside, [JSON.stringify(insideOptions satisfies OverloadOptions)]);
  rmSync(directory, { recursive: true, force: true });
}
