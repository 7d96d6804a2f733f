// The failures of CIB operations. Each begins with the phrase that Pacemaker 2.1.5 prints for it, because scripts match
// that.

import { ToolError } from "../exit-codes.ts";

const PHRASES = {
  noSuchObject: "No such device or address",
  exists: "File exists",
  old: "Update was older than existing configuration",
  invalidConfiguration: "Update does not conform to the configured schema",
  insufficientPrivileges: "Permission denied",
  software: "Invalid argument",
  error: "Application of update diff failed",
} as const;

export function callFailed(exit: keyof typeof PHRASES, ...details: readonly string[]): ToolError {
  return new ToolError(exit, [`Call failed: ${PHRASES[exit]}`, ...details].join("\n"));
}
