// The log of a node: one JSON object a line (or a line for people), to stderr or a file. Written behind the node's back, with
// a bound on what waits, so that a full pipe never stops the cluster; what no longer fits is dropped.
//
// No write ever waits for a reader: a thread that does cannot be ended, and the process with it. So a pipe is opened once more, for
// this node alone, and without waiting. Who has the other end, and who writes to it besides, notices nothing.

import { constants, openSync } from "node:fs";
import pino from "pino";
import { nowMs } from "./clock.ts";
import { errorText, SystoleError, systemCode } from "./errors.ts";
import { neverWait } from "./native.ts";

/** Last words wait so long for a reader. */
const FLUSH_TIMEOUT_MS = 500;

/** Lines that a reader has not taken yet, in bytes. */
const MAX_BACKLOG_BYTES = 4 * 1024 * 1024;

export type LogLevel = "debug" | "info" | "warn" | "error";

/** What stands beside the text of a line. */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** The log of a node. */
export interface Log {
  write(level: LogLevel, text: string, fields?: LogFields): void;
  /** Begins the file anew under its name, after somebody has renamed it. Nothing happens on stderr. */
  reopen(): void;
  /** Everything that waits is written now, if somebody reads it; for the last words of a process. */
  flush(): void;
}

/** Where lines go and how they look. */
export interface LogOptions {
  readonly node: string;
  readonly level: LogLevel;
  readonly format: "json" | "human";
  /** stderr when absent. */
  readonly file?: string;
  /** Applied to the text of every line. */
  readonly redact?: (text: string) => string;
}

const STDERR = 2;

/**
 * Opens the log.
 * @throws SystoleError `directory-unwritable` when the file cannot be opened.
 */
export function openLog(options: LogOptions): Log {
  let flushUntilMs = Number.POSITIVE_INFINITY;
  let silent = false;
  const stderr = options.file === undefined ? openStderr() : undefined;
  const destination = openDestination(options, stderr, () => !silent && nowMs() < flushUntilMs);
  // A reader that went away, or a full disk, must not end the node; the next line tries again.
  destination.on("error", () => {});
  const stream =
    options.format === "json" ? destination : { write: (line: string) => destination.write(humanLine(line)) };
  const logger = pino(
    { level: options.level, base: { node: options.node }, timestamp: pino.stdTimeFunctions.isoTime },
    stream,
  );
  return {
    write(level, text, fields = {}) {
      if (!silent && logger.isLevelEnabled(level)) logger[level](fields, options.redact?.(text) ?? text);
    },
    reopen() {
      if (options.file !== undefined && !silent) destination.reopen();
    },
    flush() {
      if (silent) return;
      // A child that has the same stderr makes it wait again.
      if (stderr === STDERR) neverWait(STDERR);
      flushUntilMs = nowMs() + FLUSH_TIMEOUT_MS;
      try {
        destination.flushSync();
      } catch (error) {
        // A file that is just being opened takes it a moment later. Otherwise nobody reads: what waits would keep the process from ending.
        if (systemCode(error) === "") return;
        silent = true;
        destination.destroy();
      } finally {
        flushUntilMs = Number.POSITIVE_INFINITY;
      }
    },
  };
}

/** Reports an unexpected error that has failed one request, of a client or of a peer, and nothing else. */
export function logFailedRequest(log: Log, request: string, error: unknown): void {
  const cause = error instanceof Error ? (error.stack ?? error.message) : errorText(error);
  const text = `The request "${request}" failed unexpectedly. The node keeps running; please report this: ${cause}`;
  log.write("error", text, { code: "internal-error" });
}

/** stderr, in a way that no write waits. */
function openStderr(): number {
  try {
    return openSync(`/proc/self/fd/${STDERR}`, constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK);
  } catch {
    // A socket, as systemd's journal has it, cannot be opened again.
    neverWait(STDERR);
    return STDERR;
  }
}

function openDestination(options: LogOptions, stderr: number | undefined, retryEAGAIN: () => boolean) {
  try {
    return pino.destination({
      dest: stderr ?? options.file ?? STDERR,
      sync: false,
      append: true,
      mode: 0o600,
      maxLength: MAX_BACKLOG_BYTES,
      retryEAGAIN,
    });
  } catch (error) {
    throw new SystoleError(
      "directory-unwritable",
      `The log file ${options.file} cannot be opened, so the node does not start (${errorText(error)}). Make its folder, or set "log.file" to another.`,
    );
  }
}

const LEVEL_WORDS: Readonly<Record<number, string>> = { 20: "debug", 30: "info", 40: "WARN", 50: "ERROR" };

/** `12:34:56.789 n1 WARN view: …` */
function humanLine(json: string): string {
  const line: Readonly<Record<string, unknown>> = JSON.parse(json);
  const { time, node, level, msg, code } = line;
  const clock = typeof time === "string" ? time.slice(11, 23) : "";
  const word = typeof level === "number" ? (LEVEL_WORDS[level] ?? "") : "";
  const from = typeof code === "string" ? `${code}: ` : "";
  return `${clock} ${String(node)} ${word} ${from}${String(msg)}\n`;
}
