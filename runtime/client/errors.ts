// Error handling that operations and commands share.

import { type ErrorCode, errorText, hasCode, SystoleError } from "../os/errors.ts";

export function usage(text: string): SystoleError {
  return new SystoleError("usage", `${text} Nothing was changed.`);
}

/** A handler for `catch` that turns the errors with these codes into undefined. */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, ...codes)) throw error;
  };
}

/** Whether the error is of an attempt to connect to this machine's node, whose files may then be used instead. */
export function isLocalFailure(error: unknown, ...codes: readonly ErrorCode[]): error is SystoleError {
  return hasCode(error, ...codes) && error.data["host"] === undefined;
}

/** Reports any failure of `write` as one to write `path`. */
export function writing(path: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw new SystoleError("directory-unwritable", `${path} cannot be written: ${errorText(error)}.`);
  }
}
