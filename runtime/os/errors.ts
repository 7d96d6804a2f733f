// The error class for expected failures, and its codes. Bugs are assertions instead: see kernel/assert.ts.

import { ERROR_CODES, type ErrorCategory, type ErrorCode, EXIT, type ExitCode } from "../kernel/error-codes.ts";
import { joinLines } from "../model/one-line.ts";

export { ERROR_CODES, type ErrorCategory, type ErrorCode, EXIT, type ExitCode } from "../kernel/error-codes.ts";

/** A code passed on from a lower layer or another node. A newer release may send one that the table lacks. */
export interface RelayedCode {
  readonly relayed: string;
}

export interface SystoleErrorOptions extends ErrorOptions {
  /** Lines to show below the message. */
  readonly details?: readonly string[];
  /** Machine-readable facts about the failure. */
  readonly data?: Readonly<Record<string, unknown>>;
  /** Overrides the category of the code. */
  readonly category?: ErrorCategory;
}

/** An expected failure. `message` is one line: what happened, why, and what to do. */
export class SystoleError extends Error {
  override readonly name = "SystoleError";
  readonly code: ErrorCode;
  /** Differs from `code` only for a relayed code that the table lacks. */
  readonly originalCode: string;
  readonly category: ErrorCategory;
  readonly details: readonly string[];
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode | RelayedCode, message: string, options: SystoleErrorOptions = {}) {
    super(joinLines(message), options);
    this.originalCode = typeof code === "string" ? code : code.relayed;
    this.code = isErrorCode(this.originalCode) ? this.originalCode : "refused";
    this.category = options.category ?? ERROR_CODES[this.code][0];
    this.details = options.details ?? [];
    this.data = options.data ?? {};
  }

  get exitCode(): ExitCode {
    return EXIT[this.category];
  }
}

/** An error in the category "failed", whatever the default of its code: the request was understood and refused. */
export function refused(code: ErrorCode | RelayedCode, message: string, details: readonly string[] = []): SystoleError {
  return new SystoleError(code, message, { category: "failed", details });
}

/** An error in the category "data", whatever the default of its code: a document or plugin is invalid. */
export function invalidData(
  code: ErrorCode | RelayedCode,
  message: string,
  details: readonly string[] = [],
): SystoleError {
  return new SystoleError(code, message, { category: "data", details });
}

/** Returns the result of a lookup or edit of the model, or throws its refusal. */
export function orThrow<T extends object>(result: T | Refusal): T {
  if (isRefusal(result)) throw refused(result.code ?? "not-found", result.refused);
  return result;
}

interface Refusal {
  readonly refused: string;
  readonly code?: ErrorCode;
}

function isRefusal(result: object): result is Refusal {
  return "refused" in result;
}

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is SystoleError {
  return error instanceof SystoleError && codes.includes(error.code);
}

/** Checks a code that came over a socket or from another thread. */
export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERROR_CODES, code);
}

/** The errno name of a system error (ENOENT, EADDRINUSE, …), or "" if it has none. */
export function systemCode(error: unknown): string {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : "";
}

/** The message of any thrown value, on one line. */
export function errorText(error: unknown): string {
  return joinLines(error instanceof Error ? error.message : String(error));
}
