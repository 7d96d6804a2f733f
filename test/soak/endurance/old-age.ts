// Gives a new cluster the full records of one that has run for years, so that whatever grows afterwards is a leak.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MAX_MARKS } from "../../../runtime/advice/history/availability/mark-set.ts";
import { HISTORY_CHANGES } from "../../../runtime/kernel/cib/history.ts";
import { RECENT_REQUESTS } from "../../../runtime/kernel/cib/log.ts";
import type { Mark } from "../../../runtime/model/records/availability/marks.ts";
import type { ClusterEvent } from "../../../runtime/services/messages.ts";
import type { ClusterNode } from "../../lab/cluster.ts";
import { diskOf } from "../chaos/rig.ts";
import type { Tenants } from "./tenants.ts";

const MINUTE_MS = 60_000;
/** Beyond its newest marks, the record keeps the last one of as many older instances. */
const PAST_RESOURCES = 1.4 * MAX_MARKS;
/** Nearly fills a file of the event history, so that the campaign rotates it. */
const EVENTS_PER_FILE = 54_000;
/** The plugin host's caches have 1,024 entries. */
const CACHED_RESOURCES = 1_050;
const RESOURCE_BATCH = 50;
const REQUEST_BATCH = 50;
/** Of the changes in the campaign, one in this many replaces a resource. */
const CHANGES_PER_RESOURCE = 4;

/** The availability record and the event history. Call it before the members start. */
export function writePast(members: readonly ClusterNode[]): void {
  const beginEpochMs = Date.now() - 10 * MINUTE_MS * (PAST_RESOURCES + 1);
  const lives = Array.from({ length: PAST_RESOURCES }, (_, at) => lifeOf(at, beginEpochMs + 10 * MINUTE_MS * at));
  const events = Array.from({ length: 2 * EVENTS_PER_FILE }, (_, at) => startEvent(at, beginEpochMs + MINUTE_MS * at));
  const files = {
    "availability.jsonl": lives.flat(),
    "events.older.jsonl": events.slice(0, EVENTS_PER_FILE),
    "events.jsonl": events.slice(EVENTS_PER_FILE),
  };

  for (const [name, entries] of Object.entries(files)) {
    const text = entries.map((entry) => `${JSON.stringify(entry)}\n`).join("");
    for (const member of members) {
      const directory = join(diskOf(member), "state");
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      writeFileSync(join(directory, name), text, { mode: 0o600 });
    }
  }
}

/** The tables of request ids, the caches by resource, the recent events, the log and the history of changes. */
export async function fillRecords(tenants: Tenants): Promise<void> {
  for (let count = 0; count < RECENT_REQUESTS - HISTORY_CHANGES; count += REQUEST_BATCH)
    await tenants.countUp(REQUEST_BATCH);

  for (let count = 0; count < CACHED_RESOURCES; count += RESOURCE_BATCH) await tenants.probeAndDelete(RESOURCE_BATCH);

  // Last, and in the campaign's mix: larger or smaller changes would hide or feign a leak while they are evicted.
  for (let count = 0; count < HISTORY_CHANGES; count += 1)
    await (count % CHANGES_PER_RESOURCE === 0 ? tenants.replaceResource() : tenants.replacePermanentAttribute());
}

/** As in the campaign, two of three resources fail once. */
function lifeOf(number: number, beginEpochMs: number): Mark[] {
  const instance = { resource: `former-${number}`, node: "n1" };
  const after = (minutes: number) => {
    const epochMs = beginEpochMs + minutes * MINUTE_MS;
    return { ...instance, epochMs, earliestEpochMs: epochMs };
  };

  const text = `monitor of ${instance.resource} on n1 failed: not running`;
  const failure: Mark[] = [
    { kind: "down", ...after(3), cause: "failed", operation: "monitor", text },
    { kind: "up", ...after(4) },
  ];
  const end: Mark = { kind: "down", ...after(7), cause: "disabled", text: "" };
  // The record would drop the rest.
  if (number < MAX_MARKS) return [end];
  return [{ kind: "up", ...after(0) }, ...(number % 3 === 0 ? [] : failure), end];
}

function startEvent(number: number, epochMs: number): ClusterEvent {
  const resource = `former-${number}`;
  const text = `${resource} starts on n1`;
  return { epochMs, kind: "operation", code: "start", text, severity: "info", node: "n1", resource };
}
