// Measures the live heap of each thread of a daemon, through the probe that heap-probe.cjs puts there.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { systemCode } from "../../../runtime/os/errors.ts";
import type { Environment } from "../../lab/machine.ts";

const MIB = 1024 * 1024;
/** Idle threads exit at any time. */
const EXITED = new Set<unknown>(["ENOENT", "ECONNREFUSED", "ECONNRESET", "EPIPE"]);

export class Heaps {
  /** For the daemons. */
  readonly environment: Environment;
  readonly #directory: string;
  readonly #probes: string;

  constructor(directory: string) {
    this.#directory = directory;
    this.#probes = join(directory, "probes");
    mkdirSync(this.#probes);

    const probe = JSON.stringify(join(import.meta.dirname, "heap-probe.cjs"));
    this.environment = { NODE_OPTIONS: `--expose-gc --require ${probe}`, SYSTOLE_HEAP_PROBES: this.#probes };
  }

  /** In MiB, by thread. With a label, each thread also writes a snapshot. */
  async measure(node: string, snapshotLabel?: string): Promise<Record<string, number>> {
    const heaps: Record<string, number> = {};

    for (const probe of readdirSync(this.#probes).filter((name) => name.startsWith(`${node}.`))) {
      const snapshot = snapshotLabel && join(this.#directory, `${probe}.${snapshotLabel}.heapsnapshot`);
      const bytes = await text(connect(join(this.#probes, probe)).end(snapshot ?? "")).catch((error: unknown) => {
        if (EXITED.has(systemCode(error))) return "";
        throw error;
      });
      if (bytes !== "") heaps[probe.slice(node.length + 1)] = Number(bytes) / MIB;
    }

    assert.ok("main.0" in heaps, `the main thread of ${node} has no probe`);
    return heaps;
  }
}
