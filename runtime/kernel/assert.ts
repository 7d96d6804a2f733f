// Assertions. A broken invariant terminates the node at once, and its peers fence it.

/** A broken invariant. Never caught to continue: the process exits. */
export class BugError extends Error {
  override readonly name = "BugError";
}

/** Throws a `BugError` unless the condition holds. Enabled in production too: a node with bad state must not act. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new BugError(`Bug in Systole: ${message}`);
}

/** Exhaustiveness check for unions. */
export function unreachable(value: never): never {
  throw new BugError(`Bug in Systole: unexpected ${JSON.stringify(value)}`);
}
