// Persistent per-instance state on this node: one small JSON file each, written atomically. The host's keys need no fsync, because a crash of the machine ends
// what they describe. A plugin's keys may describe its data, so they are synced, but in the background: a hung disk must not delay a failover.

import {
  close,
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeSync,
} from "node:fs";
import { open as openFile } from "node:fs/promises";
import { join } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { systemCode } from "../../os/errors.ts";
import { instanceFileName } from "./instance-file.ts";

/** For all of a plugin's values of one instance. */
const STATE_LIMIT_BYTES = 64 * 1024;

/** The plugin's values, and the host's under `host:` keys. */
export interface InstanceState {
  get(key: string): string | undefined;
  /** Throws AgentError `generic` when the plugin would hold too much, or the file cannot be written. `more` is written with it. */
  set(key: string, value: string, more?: Readonly<Record<string, string>>): void;
  /** Never throws. */
  remove(...keys: readonly string[]): void;
  /** Removes the plugin's keys, and keeps the host's. Only persistent states need it. */
  forgetPlugin?(): void;
}

export const HOST_KEYS = "host:";
const OWNER_KEY = `${HOST_KEYS}owner`;

export interface StateStore {
  of(instance: string): InstanceState;
  /** Instances that have a file, sorted. */
  instances(): string[];
}

function readRecord(file: string): Map<string, string> {
  const record = new Map<string, string>();
  // Most resources have no file on most nodes, and an exception costs more than this check.
  if (!existsSync(file)) return record;
  try {
    const parsed: unknown = JSON.parse(readFileSync(file, "utf8"));
    if (typeof parsed === "object" && parsed !== null) {
      for (const [key, value] of Object.entries(parsed)) if (typeof value === "string") record.set(key, value);
    }
  } catch {
    // A missing or invalid file is an empty state. The monitor finds out what runs.
  }
  return record;
}

const oneAtATime = concurrencyLimit(1);
const unsynced = new Set<string>();

/** One at a time, because the store shares the thread pool. */
function syncSoon(path: string): void {
  if (unsynced.has(path)) return;
  unsynced.add(path);
  oneAtATime(async () => {
    unsynced.delete(path);
    const handle = await openFile(path);
    await handle.sync().finally(() => handle.close());
  }).catch(() => {
    // It was removed meanwhile. The store reports a broken disk.
  });
}

/** Removed files that are still open. */
let pendingCloses = 0;
const MAX_PENDING_CLOSES = 256;

/** Unlinks at once, and closes in the background: the file system frees blocks at the last close, which may wait for the disk. */
function removeFile(file: string): void {
  let descriptor: number | undefined;
  try {
    if (pendingCloses < MAX_PENDING_CLOSES) descriptor = openSync(file, "r");
  } catch {
    // Out of descriptors: the removal may block this thread.
  }
  try {
    rmSync(file, { force: true });
  } finally {
    if (descriptor !== undefined) void closeSoon(descriptor);
  }
}

async function closeSoon(descriptor: number): Promise<void> {
  pendingCloses += 1;
  await oneAtATime(() => new Promise((resolve) => close(descriptor, resolve)));
  pendingCloses -= 1;
}

function serialize(record: Iterable<readonly [string, string]>): string {
  return JSON.stringify(Object.fromEntries([...record].sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** Scopes the state to one plugin. After a change of agent, the former one's keys are hidden and dropped. State without an owner goes to the first writer. */
export function ownedState(state: InstanceState, plugin: string): InstanceState {
  const isForeign = (): boolean => (state.get(OWNER_KEY) ?? plugin) !== plugin;
  const take = (): void => {
    if (isForeign()) state.forgetPlugin?.();
    if (state.get(OWNER_KEY) !== plugin) state.set(OWNER_KEY, plugin);
  };
  return {
    get: (key) => (isForeign() ? undefined : state.get(key)),
    set(key, value, more) {
      take();
      state.set(key, value, more);
    },
    remove(...keys) {
      if (!isForeign()) state.remove(...keys);
    },
  };
}

/** A process exit cannot tear a write of this size. */
const PAGE_BYTES = 4_096;

/** Overwrites a short file in place, padded with spaces. False on failure. After a rename, ext4 would flush the file, and the next change would block. */
function overwrite(file: string, text: string): boolean {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, "r+");
    const bytes = Buffer.alloc(Math.max(fstatSync(descriptor).size, Buffer.byteLength(text)), " ");
    bytes.write(text);
    return bytes.length <= PAGE_BYTES && writeSync(descriptor, bytes) === bytes.length;
  } catch {
    return false;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function openInstance(directory: string, instance: string): InstanceState {
  const file = join(directory, `${instanceFileName(instance)}.json`);
  let record = readRecord(file);
  const write = (changed: ReadonlyMap<string, string>): void => {
    const text = serialize(changed);
    const own = [...changed].filter(([key]) => !key.startsWith(HOST_KEYS));
    if (Buffer.byteLength(serialize(own)) > STATE_LIMIT_BYTES) {
      throw new AgentError(
        "generic",
        `The state of ${instance} would exceed ${STATE_LIMIT_BYTES} bytes; nothing was changed. Keep less in ctx.state.`,
      );
    }
    // A power cut can tear this write, so it is for the host's keys only.
    if (own.length === 0 && record.size > 0 && !record.has(OWNER_KEY) && overwrite(file, text)) return;
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      writeFileAtomic(file, text, { mode: 0o600 });
    } catch (error) {
      throw new AgentError(
        "generic",
        `The state of ${instance} cannot be written (${systemCode(error)}): check ${directory}.`,
      );
    }
    if (own.length > 0) for (const path of [file, directory]) syncSoon(path);
  };
  return {
    get: (key) => record.get(key),
    set(key, value, more = {}) {
      const changed = new Map([...record, ...Object.entries(more), [key, value]]);
      write(changed);
      record = changed;
    },
    remove(...keys) {
      if (!keys.some((key) => record.has(key))) return;
      for (const key of keys) record.delete(key);
      try {
        if (record.size === 0) removeFile(file);
        else write(record);
      } catch {
        // A full disk must not fail a stop. Readers verify stale entries against the system.
      }
    },
    forgetPlugin() {
      const rest = new Map([...record].filter(([key]) => key.startsWith(HOST_KEYS)));
      if (rest.size === record.size) return;
      write(rest);
      for (const key of [...record.keys()]) if (!rest.has(key)) record.delete(key);
    },
  };
}

/** The directory is created on the first write. */
export function openStateStore(directory: string): StateStore {
  const open = new Map<string, InstanceState>();
  return {
    of(instance) {
      const known = open.get(instance) ?? openInstance(directory, instance);
      open.set(instance, known);
      return known;
    },
    instances() {
      try {
        const names = readdirSync(directory).filter((name) => name.endsWith(".json"));
        return names.map((name) => decodeURIComponent(name.slice(0, -".json".length))).sort();
      } catch {
        return [];
      }
    },
  };
}
