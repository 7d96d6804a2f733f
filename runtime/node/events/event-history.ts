// Persistent event history of this node: JSON lines in two files of bounded size.
// Writes are asynchronous and best effort: a full disk or a power cut loses history and nothing else.

import { createReadStream, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import pino from "pino";
import { Compile } from "typebox/compile";
import { baseId } from "../../model/cib/resources.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { pacer } from "../../os/concurrency.ts";
import { systemCode } from "../../os/errors.ts";
import type { EventQuery } from "../../protocol/peer/events.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import { eventSchema } from "../../services/wire/requests.ts";

const FILE = "events.jsonl";
const OLDER_FILE = "events.older.jsonl";
/** About a year of a quiet cluster, or some days of a troubled one. */
const MAX_FILE_BYTES = 8 * 1024 * 1024;
/** Lines not yet written to disk. */
const MAX_BACKLOG_BYTES = 1024 * 1024;

const record = Compile(eventSchema);

export function eventFilter(query: EventQuery): (event: ClusterEvent) => boolean {
  const { sinceEpochMs, untilEpochMs, node, code } = query;
  const text = query.text?.toLowerCase();
  const resources = query.resources && new Set(query.resources);
  return (event) => {
    if (event.epochMs < sinceEpochMs || event.epochMs > untilEpochMs) return false;
    if (node !== undefined && event.node !== node) return false;
    if (code !== undefined && event.code !== code) return false;
    if (text !== undefined && !event.text.toLowerCase().includes(text)) return false;
    if (resources === undefined) return true;
    return (event.resources ?? [event.resource]).some((id) => id !== undefined && resources.has(baseId(id)));
  };
}

export class EventHistory {
  /** When an earlier incarnation last wrote an event; 0 if none has. */
  readonly inheritedEpochMs: number;
  readonly #directory: string;
  readonly #file: string;
  readonly #older: string;
  readonly #destination: ReturnType<typeof pino.destination>;
  readonly #maxFileBytes: number;
  #bytes: number;
  #isClosed = false;

  /** `directory` is the state directory, which this process has locked. */
  constructor(directory: string, maxFileBytes = MAX_FILE_BYTES) {
    this.#maxFileBytes = maxFileBytes;
    this.#directory = directory;
    this.#file = join(directory, FILE);
    this.#older = join(directory, OLDER_FILE);
    const inherited = statSync(this.#file, { throwIfNoEntry: false });
    this.inheritedEpochMs = inherited?.mtimeMs ?? 0;
    this.#bytes = inherited?.size ?? 0;
    this.#destination = pino.destination({ dest: this.#file, sync: false, mode: 0o600, maxLength: MAX_BACKLOG_BYTES });
    this.#destination.on("error", () => {});
  }

  /** Events that plugins emit while the node closes reach only the log. */
  add(event: ClusterEvent): void {
    if (this.#isClosed) return;
    const line = `${JSON.stringify(event)}\n`;
    this.#bytes += line.length;
    this.#destination.write(line);
    if (this.#bytes > this.#maxFileBytes) this.#rotate();
  }

  #rotate(): void {
    try {
      renameSync(this.#file, this.#older);
      this.#destination.reopen();
    } catch {
      // The file keeps growing; rotation is retried after as many bytes again.
    }
    this.#bytes = 0;
  }

  find(query: EventQuery, redact: (text: string) => string): Promise<ClusterEvent[]> {
    return findEvents(this.#directory, query, redact);
  }

  close(): void {
    this.#isClosed = true;
    this.#destination.end();
  }
}

/**
 * The latest matching events in a state directory, oldest first. Skips unreadable lines. Searches the redacted text:
 * older releases stored secrets, and searches of the stored text could reveal a secret letter by letter.
 */
export async function findEvents(
  directory: string,
  query: EventQuery,
  redact: (text: string) => string,
): Promise<ClusterEvent[]> {
  const { text, ...withoutText } = query;
  const mayMatch = eventFilter(withoutText);
  const matches = eventFilter(query);
  const redacted = (event: ClusterEvent): ClusterEvent => ({ ...event, text: redact(event.text) });
  const found: ClusterEvent[] = [];
  for (const file of [OLDER_FILE, FILE]) {
    for await (const event of eventsIn(join(directory, file), query)) {
      if (mayMatch(event) && (text === undefined || matches(redacted(event)))) found.push(event);
      if (found.length >= 2 * query.limit) found.splice(0, found.length - query.limit);
    }
  }
  return found.slice(-query.limit).map(redacted);
}

/**
 * Checks a line's time without parsing it. Most searches are for a short period, and parsing a full history would take
 * a second.
 */
function mayBeInPeriod(line: string, { sinceEpochMs, untilEpochMs }: EventQuery): boolean {
  const time = /^\{"epochMs":([\d.]+),/.exec(line)?.[1];
  return time === undefined || (Number(time) >= sinceEpochMs && Number(time) <= untilEpochMs);
}

/** Reads the lines in batches, because a promise for each line costs more than reading it. */
async function* linesOf(path: string): AsyncGenerator<string[]> {
  let rest = "";
  for await (const chunk of createReadStream(path, "utf8")) {
    const lines = `${rest}${chunk}`.split("\n");
    rest = lines.pop() ?? "";
    yield lines;
  }
  yield [rest];
}

async function* eventsIn(path: string, query: EventQuery): AsyncGenerator<ClusterEvent> {
  const pace = pacer(Number.POSITIVE_INFINITY);
  try {
    for await (const lines of linesOf(path)) {
      for (const line of lines.filter((line) => mayBeInPeriod(line, query))) {
        await pace();
        const event = tryParseJson(line);
        if (event !== undefined && record.Check(event)) yield event;
      }
    }
  } catch (error) {
    // The older file does not exist at first, and a disk error only loses history.
    if (systemCode(error) === "") throw error;
  }
}
