// Marks the errors with which a fake world answers a request that it has no fake for.

/** The same in all copies of the SDK. */
const MARK = Symbol.for("systole.unscripted");

/** Marks an error with the fake that is missing. `lack`: such as "psql in `commands`". */
export function unscripted(error: Error, lack: string): Error {
  return Object.defineProperty(error, MARK, { value: lack });
}

/** What the world would need in order to answer; undefined for any other error. */
export function lackOf(error: unknown): string | undefined {
  return Reflect.get(Object(error), MARK);
}
