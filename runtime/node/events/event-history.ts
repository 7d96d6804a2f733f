// The events of this node on disk, for who asks next morning: a JSON object a line, in two files of bounded size. Written behind the
// node's back. What a full disk or a power cut takes away is missing in the history and nowhere else.

import { createReadStream, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import pino from "pino";
import { Compile } from "typebox/compile";
import { baseId } from "../../model/cib/resources.ts";
import { systemCode } from "../../os/errors.ts";
import { pacer } from "../../os/turns.ts";
import type { EventQuestion } from "../../protocol/peer/events.ts";
import { eventSchema } from "../../protocol/peer/services.ts";
import type { ClusterEvent } from "../../services/messages.ts";

const FILE = "events.jsonl";
const OLDER_FILE = "events.older.jsonl";
/** About a year of a cluster that is left alone, and some days of one with constant trouble. */
const MAX_FILE_BYTES = 8 * 1024 * 1024;
/** Lines that the disk has not taken yet. */
const MAX_BACKLOG_BYTES = 1024 * 1024;

const record = Compile(eventSchema);

/** The test for the events that a question means. */
export function eventFilter(question: EventQuestion): (event: ClusterEvent) => boolean {
  const { sinceEpochMs, untilEpochMs, node } = question;
  const text = question.text?.toLowerCase();
  const resources = question.resources && new Set(question.resources);
  return (event) => {
    if (event.epochMs < sinceEpochMs || event.epochMs > untilEpochMs) return false;
    if (node !== undefined && event.node !== node) return false;
    if (text !== undefined && !event.text.toLowerCase().includes(text)) return false;
    return resources === undefined || (event.resource !== undefined && resources.has(baseId(event.resource)));
  };
}

/** Writes events, and finds them again. */
export class EventHistory {
  readonly #folder: string;
  readonly #file: string;
  readonly #older: string;
  readonly #destination: ReturnType<typeof pino.destination>;
  readonly #maxFileBytes: number;
  #bytes: number;
  #isClosed = false;

  /** @param folder the state directory, which this process has for itself */
  constructor(folder: string, maxFileBytes = MAX_FILE_BYTES) {
    this.#maxFileBytes = maxFileBytes;
    this.#folder = folder;
    this.#file = join(folder, FILE);
    this.#older = join(folder, OLDER_FILE);
    this.#bytes = statSync(this.#file, { throwIfNoEntry: false })?.size ?? 0;
    this.#destination = pino.destination({ dest: this.#file, sync: false, mode: 0o600, maxLength: MAX_BACKLOG_BYTES });
    this.#destination.on("error", () => {});
  }

  /** What plugins say while a node closes comes too late, and is in its log only. */
  add(event: ClusterEvent): void {
    if (this.#isClosed) return;
    const line = `${JSON.stringify(event)}\n`;
    this.#bytes += line.length;
    this.#destination.write(line);
    if (this.#bytes > this.#maxFileBytes) this.#turnOver();
  }

  #turnOver(): void {
    try {
      renameSync(this.#file, this.#older);
      this.#destination.reopen();
    } catch {
      // It grows on, and this is tried again when it has grown as much once more.
    }
    this.#bytes = 0;
  }

  find(question: EventQuestion, redact: (text: string) => string): Promise<ClusterEvent[]> {
    return findEvents(this.#folder, question, redact);
  }

  close(): void {
    this.#isClosed = true;
    this.#destination.end();
  }
}

/**
 * The latest of those that are meant, oldest first. Lines that nobody can read are left out. `folder`: the state directory of a node.
 * Older releases stored secrets, and a search in the stored text would reveal one letter by letter, so the redacted text is searched.
 */
export async function findEvents(
  folder: string,
  question: EventQuestion,
  redact: (text: string) => string,
): Promise<ClusterEvent[]> {
  const { text, ...withoutText } = question;
  const [mayBeMeant, isMeant] = [eventFilter(withoutText), eventFilter(question)];
  const redacted = (event: ClusterEvent): ClusterEvent => ({ ...event, text: redact(event.text) });
  const found: ClusterEvent[] = [];
  for (const file of [OLDER_FILE, FILE]) {
    for await (const event of eventsIn(join(folder, file))) {
      if (mayBeMeant(event) && (text === undefined || isMeant(redacted(event)))) found.push(event);
      if (found.length >= 2 * question.limit) found.splice(0, found.length - question.limit);
    }
  }
  return found.slice(-question.limit).map(redacted);
}

async function* eventsIn(path: string): AsyncGenerator<ClusterEvent> {
  const pace = pacer(Number.POSITIVE_INFINITY);
  const lines = createInterface({ input: createReadStream(path), crlfDelay: Number.POSITIVE_INFINITY });
  try {
    for await (const line of lines) {
      await pace();
      const event = parsed(line);
      if (event !== undefined && record.Check(event)) yield event;
    }
  } catch (error) {
    // There is no older file at first; and what a broken disk cannot give is missing.
    if (systemCode(error) === "") throw error;
  }
}

function parsed(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
