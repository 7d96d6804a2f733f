// The node's log: JSON lines or a human-readable format, to stderr or a file. An entry is one line, with its control
// characters escaped.
//
// Writes are asynchronous with a bounded backlog, so that a full pipe never stops the cluster; lines that do not fit
// are dropped.
//
// No write ever blocks, because a blocked thread would keep the process from exiting. So a pipe is reopened in
// non-blocking mode for this node alone, which affects neither its reader nor other writers.

import { closeSync, constants, openSync, writeSync } from "node:fs";
import pino from "pino";
import type { EventCoding } from "../kernel/event-codes.ts";
import { asLines, escapeControls } from "../model/one-line.ts";
import { nowMs } from "./clock.ts";
import { errorText, systemCode } from "./errors.ts";
import { type LogLevel, LogLevels } from "./log-levels.ts";
import { setNonBlocking } from "./native.ts";

/** How long the final flush waits for a reader. */
const FLUSH_TIMEOUT_MS = 500;

const MAX_BACKLOG_BYTES = 4 * 1024 * 1024;

export type { LogLevel };

export type LogFields = Readonly<Record<string, string | number | boolean | undefined>> &
  (EventCoding | { readonly code?: never });

export interface Log {
  write(level: LogLevel, text: string, fields?: LogFields): void;
  /** Reopens the file after log rotation. Does nothing for stderr. */
  reopen(): void;
  /** Writes the backlog synchronously, if it is being read. Call before exiting. */
  flush(): void;
}

export interface ProcessLog extends Log {
  readonly levels: LogLevels;
  /**
   * Flushes, and writes the line before it returns. An ordinary write may still be in flight when the process exits.
   */
  writeLast: Log["write"];
}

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
const APPENDING = constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK;
const FILE_MODE = 0o600;

/** A file that cannot be opened is replaced by stderr: the services matter more than the place of the log. */
export function openLog({ file, ...options }: LogOptions): ProcessLog {
  if (file === undefined) return createLog(options);

  try {
    closeSync(openFile(file));
  } catch (error) {
    const log = createLog(options);
    const text = `The log file ${file} cannot be opened (${errorText(error)}), so the log goes to stderr. Create its directory or change "log.file", then restart the node.`;
    log.write("error", text, { code: "directory-unwritable" });
    return log;
  }
  return createLog({ file, ...options });
}

function createLog(options: LogOptions): ProcessLog {
  let flushUntilMs = Number.POSITIVE_INFINITY;
  let silent = false;
  const target = options.file ?? openStderr();
  const destination = pino.destination({
    dest: target,
    sync: false,
    append: true,
    mode: FILE_MODE,
    maxLength: MAX_BACKLOG_BYTES,
    retryEAGAIN: () => !silent && nowMs() < flushUntilMs,
  });
  // A closed pipe or a full disk must not stop the node; the next line retries.
  destination.on("error", () => {});

  const levels = new LogLevels(options.level);
  const write = writerOf(options, levels, (line) => destination.write(line));
  return {
    levels,
    write(level, text, fields) {
      if (!silent) write(level, text, fields);
    },
    writeLast(level, text, fields) {
      this.flush();
      // The file's disk may be full, or its directory gone.
      for (const place of typeof target === "string" ? [target, STDERR] : [target]) {
        try {
          if (place === STDERR) setNonBlocking(STDERR);
          const descriptor = typeof place === "string" ? openFile(place) : place;
          return writerOf(options, levels, (line) => writeSync(descriptor, line))(level, text, fields);
        } catch {
          // Nobody may read stderr either.
        }
      }
    },
    reopen() {
      if (options.file !== undefined && !silent) destination.reopen();
    },
    flush() {
      if (silent) return;
      // A child that shares stderr may have made it blocking again.
      if (target === STDERR) setNonBlocking(STDERR);
      flushUntilMs = nowMs() + FLUSH_TIMEOUT_MS;
      try {
        destination.flushSync();
      } catch (error) {
        // A file that is still being opened gets the lines a moment later. Otherwise nobody reads, and the backlog
        // would keep the process from exiting.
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
  const text = `The request "${request}" failed unexpectedly. The node keeps running; please report this: ${stackOf(error)}`;
  log.write("error", text, { code: "internal-error" });
}

export function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : errorText(error);
}

/** A bug in the redaction must neither end the node nor reveal a secret, which the error's message may quote. */
export function redactOrWithhold(text: string, redact: LogOptions["redact"]): string {
  try {
    return redact?.(text) ?? text;
  } catch (error) {
    const place = /^ +at (.*)/m.exec(stackOf(error))?.[1] ?? "an unknown place";
    return `This text is withheld, because its redaction failed at ${place}. Please report this.`;
  }
}

function openFile(file: string): number {
  return openSync(file, APPENDING | constants.O_CREAT, FILE_MODE);
}

/** Opens stderr in non-blocking mode. */
function openStderr(): number {
  try {
    return openSync(`/proc/self/fd/${STDERR}`, APPENDING);
  } catch {
    // A socket, such as that of systemd's journal, cannot be reopened.
    setNonBlocking(STDERR);
    return STDERR;
  }
}

function writerOf({ node, format, redact }: LogOptions, levels: LogLevels, emit: (line: string) => void): Log["write"] {
  const stream = { write: (line: string) => emit(escapeControls(format === "json" ? line : humanLine(line))) };
  const logger = pino({ level: "debug", base: { node }, timestamp: pino.stdTimeFunctions.isoTime }, stream);

  return (level, text, fields = {}) => {
    if (levels.allows(level)) logger[level](fields, redactOrWithhold(text, redact));
  };
}

const LEVEL_NAMES: Readonly<Record<number, string>> = { 20: "debug", 30: "info", 40: "WARN", 50: "ERROR" };

/** `12:34:56.789 n1 WARN view: …` */
function humanLine(json: string): string {
  const line: Readonly<Record<string, unknown>> = JSON.parse(json);
  const { time, node, level, msg, code } = line;
  const clock = typeof time === "string" ? time.slice(11, 23) : "";
  const levelName = typeof level === "number" ? (LEVEL_NAMES[level] ?? "") : "";
  const from = typeof code === "string" ? `${code}: ` : "";
  return asLines([`${clock} ${String(node)} ${levelName} ${from}${String(msg)}`]);
}
