// The size of a test run. `npm test` is the quick one; everything else, a single file included, runs in full.
// A test file that uses `skipIfQuick` or `IS_QUICK`, however indirectly, runs again in full in CI
// (test/runner/suites.ts).

/** Set by test/run.ts for `npm test`. */
export const IS_QUICK = process.env["SYSTOLE_TEST_QUICK"] === "1";

/** The number of runs of a property: `full`, or a tenth of it in `npm test`. */
export function runs(full: number): number {
  return IS_QUICK ? Math.ceil(full / 10) : full;
}

/** The reason for a skip that test/run.ts counts but does not list. */
export const LEFT_TO_FULL_RUN = "left to npm run test:all";

/** The `skip` option of a slow test in a file that is otherwise quick. */
export const skipIfQuick = IS_QUICK && LEFT_TO_FULL_RUN;

/** Set by .ci/run for the system tests, unless it has `--full`. */
export const IS_SAMPLED = process.env["SYSTOLE_TEST_SAMPLE"] === "1";

/** The reason for a skip that test/run.ts lists, but always allows. */
export const OUTSIDE_SAMPLE = "outside the sample, and left to .ci/run --full";

/** The `skip` option of a row in a costly matrix, whose rows take the same steps. */
export function skipUnlessIn(sample: readonly string[], row: string): string | false {
  return IS_SAMPLED && !sample.includes(row) && OUTSIDE_SAMPLE;
}
