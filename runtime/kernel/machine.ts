// The sans-IO state machine interface: inputs in, effects out.
//
// A machine never reads a clock, does I/O or waits. So the same code runs in production (driver.ts) and in the
// deterministic simulator.

export interface Machine<Input, Effect> {
  /**
   * Handles one input at monotonic time `nowMs` and returns its effects in order. Bad external input is dropped; a
   * broken invariant throws.
   */
  step(input: Input, nowMs: number): Effect[];
  /** When the next tick is due; undefined if only an input can change anything. */
  deadlineMs(): number | undefined;
}

export interface Tick {
  readonly type: "tick";
}

export function earliest(...deadlines: readonly (number | undefined)[]): number | undefined {
  let first: number | undefined;
  for (const deadline of deadlines) {
    if (deadline !== undefined && (first === undefined || deadline < first)) first = deadline;
  }
  return first;
}
