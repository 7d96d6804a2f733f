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
