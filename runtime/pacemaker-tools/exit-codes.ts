// Pacemaker's exit codes, and the error by which a tool fails with one.

import { resultName } from "../formats/status/results.ts";
import { SystoleError } from "../os/errors.ts";

/** Source: `crm_error --exit --list` of Pacemaker 2.1.5. */
const CODES = {
  ok: 0,
  error: 1,
  invalidParameter: 2,
  unimplemented: 3,
  insufficientPrivileges: 4,
  notInstalled: 5,
  notConfigured: 6,
  notRunning: 7,
  usage: 64,
  invalidData: 65,
  noInput: 66,
  noHost: 68,
  unavailable: 69,
  software: 70,
  cannotCreate: 73,
  protocol: 76,
  invalidConfiguration: 78,
  disconnected: 102,
  old: 103,
  digest: 104,
  noSuchObject: 105,
  noQuorum: 106,
  unsafe: 107,
  exists: 108,
  multiple: 109,
  expired: 110,
  notYetInEffect: 111,
  indeterminate: 112,
  unsatisfied: 113,
  timeout: 124,
} as const;

export type Exit = keyof typeof CODES;

export const exitCode = (exit: Exit): number => CODES[exit];
/** The message in XML output. For these codes, 2.1.5 and 3.0 agree. */
export const exitMessage = (exit: Exit): string => resultName(CODES[exit], "3.0");

/** An expected failure. The message is printed after the tool's name. */
export class ToolError extends Error {
  override readonly name = "ToolError";
  readonly exit: Exit;

  constructor(exit: Exit, message: string) {
    super(message);
    this.exit = exit;
  }
}

const EXIT_BY_ERROR_CODE: Readonly<Record<string, Exit>> = {
  "not-running": "disconnected",
  "no-answer": "disconnected",
  "connection-lost": "disconnected",
  "api-version": "disconnected",
  "socket-permission": "insufficientPrivileges",
  "not-allowed": "insufficientPrivileges",
  "not-found": "noSuchObject",
  "no-quorum": "noQuorum",
  stale: "old",
};

/** Translates an error of the client library. Anything else is a bug, and is thrown again. */
export function toToolError(error: unknown): ToolError {
  if (error instanceof ToolError) return error;
  if (!(error instanceof SystoleError)) throw error;
  const exit = EXIT_BY_ERROR_CODE[error.originalCode] ?? (error.category === "data" ? "invalidConfiguration" : "error");
  return new ToolError(exit, [error.message, ...error.details].join("\n"));
}
