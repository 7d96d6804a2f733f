// Formats the coverage of a run: a line for each seed, and a total.

import { NO_OPERATIONS, OPERATION_KINDS } from "./dials.ts";
import type { RunResult } from "./run.ts";
import { SETUPS, setupName } from "./setups.ts";

/** Sums of all runs, for the last line. */
export class Coverage {
  readonly #faults = new Map<string, number>();
  readonly #setups = new Map<string, number>();
  readonly #operations = { ...NO_OPERATIONS };
  #faultFree = 0;
  seeds = 0;
  violations = 0;
  #nodes = 0;
  #simulatedMs = 0;
  #views = 0;
  #fences = 0;
  #changesRequested = 0;
  #changesDone = 0;
  #datagrams = 0;
  #votesGiven = 0;

  add(result: RunResult): void {
    this.seeds += 1;
    this.#nodes += result.nodes;
    this.#simulatedMs += result.simulatedMs;
    this.#views += result.counts.views;
    this.#fences += result.counts.fences;
    this.#changesRequested += result.changesAsked;
    this.#changesDone += result.changesDone;
    this.#datagrams += result.datagrams;
    this.#votesGiven += result.votesGiven;
    this.violations += result.violations.length;
    if (result.calm) this.#faultFree += 1;
    const setup = setupName(result.setup);
    this.#setups.set(setup, (this.#setups.get(setup) ?? 0) + 1);
    for (const kind of OPERATION_KINDS) this.#operations[kind] += result.operations[kind];
    for (const [kind, count] of Object.entries(result.faults))
      this.#faults.set(kind, (this.#faults.get(kind) ?? 0) + count);
  }

  /** The last lines of every run. */
  lines(wallMs: number): string[] {
    const list = (counts: Iterable<readonly [string, number]>) =>
      [...counts].map((entry) => entry.join(" ")).join(", ");
    const seconds = wallMs / 1000;
    const total = [...this.#faults.values()].reduce((sum, count) => sum + count, 0);
    return [
      `setups: ${list([...this.#setups].sort())}`,
      `operations: ${list(Object.entries(this.#operations))}`,
      `faults: ${list(this.#faults)}`,
      `coverage: ${this.seeds} seeds (${this.#faultFree} calm), ${this.#setups.size} of ${SETUPS.length} setups, ` +
        `${(this.#nodes / Math.max(1, this.seeds)).toFixed(1)} nodes in the mean, ` +
        `${(this.#simulatedMs / 60_000).toFixed(0)} simulated minutes in ${seconds.toFixed(1)} s; ` +
        `${total} faults, ${this.#views} views, ${this.#fences} fences, ` +
        `${this.#changesDone} of ${this.#changesRequested} changes acknowledged, ` +
        `${this.#datagrams} datagrams, ${this.#votesGiven} votes of an arbiter; ${this.violations} violations`,
    ];
  }
}

function faultsOf(result: RunResult): number {
  return Object.values(result.faults).reduce((sum, count) => sum + count, 0);
}

/** The line of one seed. */
export function describe(result: RunResult, tookMs: number): string {
  const { seed, nodes, hash, counts, violations, convergedAfterMs } = result;
  const end =
    convergedAfterMs === undefined ? "did not converge" : `whole after ${(convergedAfterMs / 1000).toFixed(1)} s`;
  return (
    `seed ${seed}: ${setupName(result.setup)}${result.calm ? ", calm" : ""}, ${nodes} nodes, ${faultsOf(result)} faults, ${counts.views} views, ${counts.fences} fences, ` +
    `${result.changesDone}/${result.changesAsked} changes, ${end}, hash ${hash}, ${tookMs.toFixed(0)} ms` +
    (violations.length === 0 ? "" : `, ${violations.length} VIOLATIONS`)
  );
}
