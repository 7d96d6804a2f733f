// Converts errors to failure reports, and formats the table of exit codes for --help.

import { given } from "../kernel/objects.ts";
import { EXIT, SystoleError } from "../os/errors.ts";

/** Ends a command that has printed its result, with an exit code of its own choice. */
export class CommandExit extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super();
    this.exitCode = exitCode;
  }
}

export interface FailureReport {
  readonly code: string;
  /** Nothing is printed if it is empty. */
  readonly message: string;
  readonly exitCode: number;
  readonly details: readonly string[];
  /** For --json: what a plugin that was refused would have changed. */
  readonly review?: unknown;
  /** For --json: the problem that has blocked the command. */
  readonly problem?: unknown;
}

/** Describes an error for the user. Undefined for an unexpected error, which is a bug. */
export function reportOf(error: unknown): FailureReport | undefined {
  if (error instanceof CommandExit) return { code: "", message: "", exitCode: error.exitCode, details: [] };
  return error instanceof SystoleError ? expectedReport(error) : undefined;
}

function expectedReport(error: SystoleError): FailureReport {
  const { originalCode: code, message, exitCode, details, data } = error;
  return { code, message, exitCode, details, ...given({ review: data["review"], problem: data["problem"] }) };
}

/** The members of --json that describe a failure. */
export function reportData({ code, message, details, exitCode, review, problem }: FailureReport) {
  return { error: { code, message, details, exitCode }, review, problem };
}

export function failureData(error: SystoleError) {
  return reportData(expectedReport(error));
}

const EXIT_MEANINGS: Readonly<Record<keyof typeof EXIT, string>> = {
  ok: "done",
  failed: "not done: refused by the cluster, not found, or failed",
  usage: "invalid command line",
  data: "invalid data, such as an invalid CIB; nothing was changed",
  unavailable: "the node is not running or not responding, or it is unknown whether the change was made",
  bug: "a bug in Systole",
  system: "operating system error: no socket, port or thread is available",
  cannotCreate: "a file or directory cannot be created",
  io: "reading or writing failed: full disk, I/O error",
  inUse: "another process uses the port, directory or socket",
  permission: "permission denied, or the permissions of a secret are too open",
  config: "invalid configuration",
};

export function exitCodes(): { code: string; meaning: string }[] {
  const meanings = new Map(Object.entries(EXIT_MEANINGS));
  return Object.entries(EXIT).map(([name, code]) => ({ code: `${code}`, meaning: meanings.get(name) ?? "" }));
}

export function exitCodesText(): string {
  return ["Exit codes:", ...exitCodes().map(({ code, meaning }) => `  ${code.padStart(2)}  ${meaning}`)].join("\n");
}
