// Pacemaker's exit codes, and the error by which a tool fails with one.

import { SystoleError } from "../os/errors.ts";

/** Each code with the message that XML output gives for it. Source: `crm_error --exit --list` of Pacemaker 2.1.5. */
const CODES = {
  ok: [0, "OK"],
  error: [1, "Error occurred"],
  invalidParameter: [2, "Invalid parameter"],
  unimplemented: [3, "Unimplemented"],
  insufficientPrivileges: [4, "Insufficient privileges"],
  notInstalled: [5, "Not installed"],
  notConfigured: [6, "Not configured"],
  notRunning: [7, "Not running"],
  usage: [64, "Incorrect usage"],
  invalidData: [65, "Invalid data given"],
  noInput: [66, "Input file not available"],
  noHost: [68, "Host does not exist"],
  unavailable: [69, "Necessary service unavailable"],
  software: [70, "Internal software bug"],
  cannotCreate: [73, "Cannot create output file"],
  protocol: [76, "Protocol violated"],
  invalidConfiguration: [78, "Invalid configuration"],
  disconnected: [102, "Not connected"],
  old: [103, "Update was older than existing configuration"],
  digest: [104, "Digest mismatch"],
  noSuchObject: [105, "No such object"],
  noQuorum: [106, "Quorum required"],
  unsafe: [107, "Operation not safe"],
  exists: [108, "Requested item already exists"],
  multiple: [109, "Multiple items match request"],
  expired: [110, "Requested item has expired"],
  notYetInEffect: [111, "Requested item is not yet in effect"],
  indeterminate: [112, "Could not determine status"],
  unsatisfied: [113, "Not applicable under current conditions"],
  timeout: [124, "Timeout occurred"],
} as const;

export type Exit = keyof typeof CODES;

export const exitCode = (exit: Exit): number => CODES[exit][0];
export const exitMessage = (exit: Exit): string => CODES[exit][1];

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
