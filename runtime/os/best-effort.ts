// For system calls whose failure is an ordinary answer, such as reading a file of a process that may have exited.

/** Undefined if the call throws. */
export function tryOrUndefined<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

/** False if the call throws. */
export function succeeds(call: () => unknown): boolean {
  try {
    call();
    return true;
  } catch {
    return false;
  }
}
