// The browser's storage, for preferences.

/** A browser may deny storage, as some do for local files. A choice then lasts until the next reload. */
export function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}
