// Reads the log files of daemons: the end for the report of a failure, and pages of lines for `systole resource logs`.
// Every read is bounded in size and time.
//
// The file has the service's output, mixed with the lines that its agent has logged. A position counts all bytes that
// were ever written, so it stays valid when the file is truncated (daemon-output.ts). `first` and `end` are the
// positions that the file still has.

import { withoutColours } from "../../../sdk/quoted-output.ts";
import { plainText } from "../../model/one-line.ts";
import { interruptedLine, withoutAgentLines, withWholeLines } from "../../model/plugins/agent-lines.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { systemCode } from "../../os/errors.ts";
import { redact } from "../catalogue/redact.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import { KEPT_BYTES, type LogFile, type OpenLog, withLogFile } from "./daemon-output.ts";

/**
 * How much of the last output is read. It is far more than is quoted, because it is redacted before it is shortened: a
 * secret that a cut divides would not be recognized.
 */
const LAST_OUTPUT_CHARACTERS = 16_384;
/** How far a reader can look back, or fall behind. */
const WINDOW_BYTES = 1024 * 1024;
/** The size of a page, which is redacted in one go. A longer line is divided. */
export const PAGE_BYTES = 32 * 1024;
const PAGE_LINES = 1_000;
/** The timeout for reading a page. It leaves time for the file helper process to start. */
export const PAGE_TIMEOUT_MS = 3_000;
const NEWLINE = 0x0a;

/** Where a reader continues. */
export interface OutputCursor {
  /** Device and inode. */
  readonly file: string;
  readonly position: number;
}

export interface PageRequest {
  /** Without a cursor, the page begins this many lines before the end. */
  readonly lines: number;
  readonly cursor: OutputCursor | undefined;
  /** Leaves a last line that is still being written for the next page. */
  readonly holdsPartialLine: boolean;
  /** The resource's parameters, with their secret references unresolved. */
  readonly parameters: () => Readonly<Record<string, string>>;
  /** Removes the secrets that the node knows. */
  readonly redact: (text: string) => string;
}

export type OutputPage =
  | {
      /** Redacted, and without control characters except tabs. */
      readonly lines: readonly string[];
      readonly cursor: OutputCursor;
      readonly hasMore: boolean;
      /** Output between the given cursor and these lines that is no longer available. */
      readonly skippedBytes: number;
      readonly writtenEpochMs: number;
    }
  /** Why the file cannot be read, as a sentence. */
  | { readonly problem: string };

function readWithin<Result>(timeoutMs: number, logFile: LogFile, use: (log: OpenLog) => Promise<Result>) {
  return withDeadline(timeoutMs, (signal) => unlessAborted(withLogFile(logFile, use), signal));
}

/** The end of what the service wrote after `start`, not yet redacted. Empty if it cannot be read in time. */
export async function lastOutput(logFile: LogFile, start: number, timeoutMs: number): Promise<string> {
  const output = await readWithin(timeoutMs, logFile, async ({ first, end, read }) => {
    // A file that is shorter than at the start has been emptied since.
    const earliest = Math.max(first, start <= end ? start : 0);
    const from = Math.max(earliest, end - KEPT_BYTES);
    const text = (await read(from, end - from)).toString("utf8");

    // The read may have begun in the middle of one of the agent's lines, so the first line is dropped.
    const ofService = withoutAgentLines(text);
    return from > earliest && ofService !== text ? ofService.slice(text.indexOf("\n") + 1) : ofService;
  }).catch(() => undefined);
  return withoutColours(output?.slice(-LAST_OUTPUT_CHARACTERS) ?? "");
}

/** The position of the last `count` lines, or of as many whole ones as the window has. */
async function tailPosition({ first, end, read }: OpenLog, count: number): Promise<number> {
  const from = Math.max(first, end - WINDOW_BYTES);
  const bytes = await read(from, end - from);

  let offset = bytes.length;
  for (let found = 0; found < count && offset > 0; found += 1) {
    // `offset - 1` is the line break that ends the previous line, so the search begins before it.
    const before = offset < 2 ? -1 : bytes.lastIndexOf(NEWLINE, offset - 2);
    if (before < 0 && from > first && found > 0) break;
    offset = before + 1;
  }
  return from + offset;
}

/** Where a reader continues. A reader that has fallen behind by more than the window skips to the last lines. */
async function resume(log: OpenLog, { file, position }: OutputCursor): Promise<{ from: number; skippedBytes: number }> {
  // A file that was replaced or emptied is read from its beginning.
  const wanted = file === log.facts.identity && position <= log.end ? position : log.first;
  const from = log.end - wanted > WINDOW_BYTES ? await tailPosition(log, PAGE_LINES) : Math.max(wanted, log.first);
  return { from, skippedBytes: from - wanted };
}

/**
 * The length of the lines that make up the page. An unfinished last line is left for the next page, unless it alone
 * fills the page, or it ends the file and `takesPartialLine` is set.
 */
function pageLength(bytes: Buffer, takesPartialLine: boolean): number {
  let length = 0;
  for (let count = 0; count < PAGE_LINES; count += 1) {
    const next = bytes.indexOf(NEWLINE, length) + 1;
    if (next > 0) length = next;
    else return (bytes.length === PAGE_BYTES ? length === 0 : takesPartialLine) ? bytes.length : length;
  }
  return length;
}

/**
 * Joins the pieces of a service's line that a line of the agent has interrupted, even across pages. A secret that is
 * divided between the pieces would otherwise not be recognized.
 */
async function rejoin(log: OpenLog, from: number, text: string, holdsPartialLine: boolean): Promise<string> {
  const earliest = withoutAgentLines(text) === "" ? from : Math.max(log.first, from - PAGE_BYTES);
  const before = earliest < from ? (await log.read(earliest, from - earliest)).toString("utf8") : "";

  const output = interruptedLine(before) + text;
  const whole = withWholeLines(output);
  return holdsPartialLine ? whole.slice(0, whole.length - interruptedLine(output).length) : whole;
}

async function rawPage(log: OpenLog, { lines, cursor, holdsPartialLine }: PageRequest) {
  const { from, skippedBytes } =
    cursor === undefined ? { from: await tailPosition(log, lines), skippedBytes: 0 } : await resume(log, cursor);
  const bytes = await log.read(from, Math.min(PAGE_BYTES, log.end - from));
  const length = pageLength(bytes, !holdsPartialLine);
  const hasMore = length > 0 && from + length < log.end;

  return {
    text: await rejoin(log, from, bytes.toString("utf8", 0, length), holdsPartialLine || hasMore),
    cursor: { file: log.facts.identity, position: from + length },
    hasMore,
    skippedBytes,
    writtenEpochMs: Math.max(0, log.facts.mtimeMs),
  };
}

/** Splits a text into lines, redacts them, and removes their control characters. */
export async function shownLines(text: string, instance: string, request: PageRequest): Promise<string[]> {
  if (text === "") return [];
  const { secrets } = await resolveSecrets(request.parameters(), undefined, instance);

  return withoutColours(text)
    .replace(/\r?\n$/, "")
    .split(/\r?\n/)
    .map((line) => request.redact(redact(line, secrets)).split("\t").map(plainText).join("\t"));
}

/** Undefined if the instance has written nothing on this node. */
export async function readPage(
  instance: string,
  logFile: LogFile,
  request: PageRequest,
): Promise<OutputPage | undefined> {
  const { path, named, file } = logFile;
  const unreadable = (why: string): OutputPage => ({ problem: plainText(`Its log file ${path} ${why}.`) });
  // For a file that the operator has named, `file` is its device and inode. Without those, nothing proves that the name
  // still refers to the file that the daemon was given.
  if (named && file === undefined) return unreadable("was opened by an earlier release. Read it on that node");

  const page = await readWithin(PAGE_TIMEOUT_MS, logFile, (log) => rawPage(log, request)).catch((error: unknown) =>
    unreadable(
      systemCode(error) === "" ? "is on a file system that does not respond" : `cannot be read (${systemCode(error)})`,
    ),
  );
  if (page === undefined) return named ? unreadable("is gone, has been replaced, or is not a regular file") : undefined;
  if (!("text" in page)) return page;

  const { text, ...rest } = page;
  return { lines: await shownLines(text, instance, request), ...rest };
}
