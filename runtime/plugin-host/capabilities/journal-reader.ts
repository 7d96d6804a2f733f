// Reads pages of a unit's journal for `systole resource logs`, with the lines of its parts and of what it triggers, such
// as a timer's job. Every read is bounded in size and time.
//
// A position is the time of the next entry, in microseconds: the journal's own cursors are too long for a page's.
// Sources: journalctl(1), systemd.journal-fields(7).

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { membersOf, readFamily, readTriggered } from "../../../sdk/systemd/family.ts";
import { Manager } from "../../../sdk/systemd/manager.ts";
import { idOf } from "../../../sdk/systemd/properties.ts";
import { isRecord } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { epochMs } from "../../os/clock.ts";
import { withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { ownFacts } from "../../os/files/resource-files.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { runCommand, startChild, terminateGroup } from "../../os/programs/run.ts";
import { SYSTEM_PATHS } from "../classes/service-common.ts";
import { type OutputPage, PAGE_BYTES, PAGE_TIMEOUT_MS, type PageRequest, shownLines } from "./output-reader.ts";

const FORMAT = ["--quiet", "--no-pager", "--output=json", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_PID"];
const MAX_ERROR_CHARACTERS = 300;

interface Entry {
  readonly epochMicroseconds: number;
  readonly text: string;
}

async function unitsOf(unit: string, signal: AbortSignal): Promise<string[]> {
  const manager = new Manager(
    { systemctl: (args) => runCommand("systemctl", args, {}, { signal, childEnvironment: {} }) },
    { remainingMs: () => PAGE_TIMEOUT_MS, sleep: (ms) => sleep(ms, undefined, { signal }) },
  );
  const family = await readFamily(manager.read, await manager.readUnit(unit));
  return [...membersOf(family), ...(await readTriggered(manager.read, family))].map(idOf);
}

/** journalctl gives a text with control characters as bytes, and one of 4 KiB or more as null. */
function messageOf(value: unknown): string {
  if (Array.isArray(value) && value.every(Number.isInteger)) return Buffer.from(value).toString("utf8");
  return typeof value === "string" ? value : "(a long message, which only journalctl shows)";
}

function parseEntry(line: string): Entry | undefined {
  const fields = tryParseJson(line);
  if (!isRecord(fields)) return undefined;

  const { __REALTIME_TIMESTAMP: time, SYSLOG_IDENTIFIER: name, _PID: pid, MESSAGE: message } = fields;
  const epochMicroseconds = Number(time);
  if (!Number.isSafeInteger(epochMicroseconds)) return undefined;

  const source = `${typeof name === "string" ? name : ""}${typeof pid === "string" ? `[${pid}]` : ""}`;
  const prefix = `${new Date(epochMicroseconds / 1_000).toISOString()} ${source}: `;
  return {
    epochMicroseconds,
    text: messageOf(message)
      .trimEnd()
      .replace(/^/gm, () => prefix),
  };
}

/** Ends journalctl once a page is full. Entries of the same time stay on one page, because they have one position. */
async function readEntries(args: readonly string[], signal: AbortSignal) {
  const request = { role: "program", file: "journalctl", args, directory: "/", hasInput: false } as const;
  const child = await startChild("journalctl", { ...request, env: environmentFor({}) }, { signal });
  const entries: Entry[] = [];
  let [size, errors] = [0, ""];
  child.stderr?.on("data", (chunk: Buffer) => {
    errors = `${errors}${chunk}`.slice(-MAX_ERROR_CHARACTERS);
  });

  try {
    for await (const line of child.stdout === null ? [] : createInterface({ input: child.stdout, signal })) {
      const entry = parseEntry(line);
      if (entry === undefined) continue;
      const isNewTime = entry.epochMicroseconds !== entries.at(-1)?.epochMicroseconds;
      if (size >= PAGE_BYTES * (isNewTime ? 1 : 2)) return { entries, hasMore: true };

      entries.push(entry);
      size += entry.text.length;
    }
    signal.throwIfAborted();
    if ((await child.exited).code !== 0) throw new Error(errors);
    return { entries, hasMore: false };
  } finally {
    terminateGroup(child);
    child.stdout?.resume();
  }
}

async function readPage(instance: string, unit: string, request: PageRequest, signal: AbortSignal) {
  const { cursor, lines } = request;
  const from = cursor?.position ?? (lines === 0 ? Math.round(epochMs() * 1_000) : undefined);
  const range = from === undefined ? `--lines=${lines}` : `--since=@${from}us`;
  const units = (await unitsOf(unit, signal)).map((name) => `--unit=${name}`);
  const { entries, hasMore } = await readEntries([...FORMAT, ...units, range], signal);

  const last = entries.at(-1)?.epochMicroseconds;
  const position = last === undefined ? from : last + 1;
  if (position === undefined) return undefined;
  return {
    lines: await shownLines(entries.map(({ text }) => text).join("\n"), instance, request),
    cursor: { file: "journal", position },
    hasMore,
    skippedBytes: 0,
    writtenEpochMs: position / 1_000,
  };
}

/** Undefined if this node's journal has nothing of the unit. */
export async function readJournal(
  instance: string,
  unit: string,
  request: PageRequest,
): Promise<OutputPage | undefined> {
  if (ownFacts(SYSTEM_PATHS.runtimeDirectory) === undefined) return undefined;

  return await withDeadline(PAGE_TIMEOUT_MS, (signal) => readPage(instance, unit, request, signal)).catch(
    (error: unknown) => ({
      problem: oneLine(request.redact(`The journal of ${unit} cannot be read: ${errorText(error)}`)),
    }),
  );
}
