// Cleanup for benchmarks and soaks, which use the tests' helpers without a test.

/** The part of a test's context that helpers need. */
export interface Scope {
  after(cleanup: () => unknown): void;
}

/** Runs the cleanups when `work` has ended or the process is interrupted, the last one first. */
export async function withScope<Result>(work: (scope: Scope) => Promise<Result>): Promise<Result> {
  const cleanups: (() => unknown)[] = [];
  let cleaning: Promise<void> | undefined;
  const cleanUp = (): Promise<void> => {
    cleaning ??= (async () => {
      for (const cleanup of cleanups.toReversed()) await cleanup();
    })();
    return cleaning;
  };
  const interrupt = () => void cleanUp().finally(() => process.exit(130));
  process.on("SIGINT", interrupt).on("SIGTERM", interrupt);
  try {
    return await work({ after: (cleanup) => cleanups.push(cleanup) });
  } finally {
    await cleanUp();
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  }
}
