// Errors of the standard APIs, in the form that code written for Node.js expects.

import { AgentError, isAgentError } from "../mod.ts";
import { ERRORS } from "./linux-numbers.ts";

/** An error with a system code, as Node's modules throw them. Its `cause` is the error of the capability. */
export interface SystemError extends Error {
  readonly code: string;
}

/** `details`: further members, such as `syscall` and `path`. */
export function systemError(code: string, message: string, details: object = {}): SystemError {
  const number = ERRORS[code];
  return Object.assign(new Error(message), number === undefined ? {} : { errno: -number }, details, { code });
}

/**
 * Converts a capability error as Node would report it. A denial is `EACCES`, with the manifest line to add in its
 * message.
 */
export function toSystemError(error: unknown, details: object = {}): Error {
  if (!isAgentError(error)) return error instanceof Error ? error : new Error(String(error));
  if (error.code === "unimplemented") return error;
  const code = error.denied === true ? "EACCES" : (error.systemCode ?? "EIO");
  return systemError(code, error.message, { ...details, cause: error });
}

/** The error for an API that the sandbox lacks. `instead`: a sentence that names an alternative. */
export function unsupported(api: string, instead: string): AgentError {
  return new AgentError("unimplemented", `${api} is not available to plugins. ${instead}`);
}

export function sharedClientError(): AgentError {
  return new AgentError(
    "generic",
    "A client is shared between calls: its connection belongs to another call, and ends with it. Create the client inside the function that uses it.",
  );
}

export function abortError(signal: AbortSignal): SystemError {
  return systemError("ABORT_ERR", "The operation was aborted", { name: "AbortError", cause: signal.reason });
}

/**
 * A stand-in for an export that the sandbox lacks. Libraries can import or extend it, and it throws only when it is
 * called.
 */
export function unavailable(api: string, instead: string): (...args: unknown[]) => never {
  // Not an arrow function, which could not be a base class.
  return function refuse() {
    throw unsupported(api, instead);
  };
}
