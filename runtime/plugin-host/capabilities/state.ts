// What an instance of a plugin remembers on this node: one small JSON file each, written in one step. What the host keeps there need not reach the
// disk: a crash of the machine ends everything that it could speak of. What a plugin keeps may speak of its data, so it is sent to the disk at once. Nobody waits
// for that: a disk that hangs must not hold up a failover.

import {
  close,
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { open as openFile } from "node:fs/promises";
import { join } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { systemCode } from "../../os/errors.ts";
import { turns } from "../../os/turns.ts";

/** All values that a plugin keeps for an instance. */
const STATE_LIMIT_BYTES = 64 * 1024;

/** Values of one instance: the plugin's own, and those that the host keeps beside them under `host:` names. */
export interface InstanceState {
  get(key: string): string | undefined;
  /** Throws AgentError `generic` when the plugin would hold too much, or the file cannot be written. `more` is written with it. */
  set(key: string, value: string, more?: Readonly<Record<string, string>>): void;
  /** Never throws. */
  remove(...keys: readonly string[]): void;
  /** Removes what a plugin has written, not what is the host's. A state that is not kept needs no such thing. */
  forgetPlugin?(): void;
}

/** Keys that begin so are the host's own. */
export const HOST_KEYS = "host:";
const OWNER_KEY = `${HOST_KEYS}owner`;

/** The states of all instances. */
export interface StateStore {
  of(instance: string): InstanceState;
  /** Instances that have a file, sorted. */
  instances(): string[];
}

function readRecord(file: string): Map<string, string> {
  const record = new Map<string, string>();
  // Most resources have none on most nodes, and an error costs more than a question.
  if (!existsSync(file)) return record;
  try {
    const parsed: unknown = JSON.parse(readFileSync(file, "utf8"));
    if (typeof parsed === "object" && parsed !== null) {
      for (const [key, value] of Object.entries(parsed)) if (typeof value === "string") record.set(key, value);
    }
  } catch {
    // No file yet, or not one of ours: the instance remembers nothing, and its monitor finds the truth.
  }
  return record;
}

const oneAtATime = turns(1);
const unsynced = new Set<string>();

/** One at a time, because the store needs the same few threads. */
function syncSoon(path: string): void {
  if (unsynced.has(path)) return;
  unsynced.add(path);
  oneAtATime(async () => {
    unsynced.delete(path);
    const handle = await openFile(path);
    await handle.sync().finally(() => handle.close());
  }).catch(() => {
    // It was removed meanwhile. Of a broken disk, the store tells.
  });
}

/** Removed files that are still open. */
let leaving = 0;
const MOST_LEAVING = 256;

/** The name goes at once. A file system frees the blocks at the last close, and may wait for the disk then: so another thread closes it. */
function removeFile(file: string): void {
  let descriptor: number | undefined;
  try {
    if (leaving < MOST_LEAVING) descriptor = openSync(file, "r");
  } catch {
    // No descriptor is left: then this thread waits.
  }
  try {
    rmSync(file, { force: true });
  } finally {
    if (descriptor !== undefined) void closeSoon(descriptor);
  }
}

async function closeSoon(descriptor: number): Promise<void> {
  leaving += 1;
  await oneAtATime(() => new Promise((resolve) => close(descriptor, resolve)));
  leaving -= 1;
}

function written(record: Iterable<readonly [string, string]>): string {
  return JSON.stringify(Object.fromEntries([...record].sort(([a], [b]) => (a < b ? -1 : 1))));
}

/**
 * The state of an instance as one plugin sees it. A resource whose agent was changed has a new one, which neither reads nor keeps what the
 * former one wrote; what was written before there were owners belongs to who comes first.
 */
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

/** The end of a process cannot tear a write of so many bytes. */
const PAGE_BYTES = 4_096;

/**
 * Writes over a short file, with blanks for the rest of the old text. False when that was not done. If a new file took its place, ext4 would send
 * that to the disk at once, and the next change of it would wait for the disk.
 */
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

function openInstance(folder: string, instance: string): InstanceState {
  const file = join(folder, `${encodeURIComponent(instance)}.json`);
  let record = readRecord(file);
  const write = (changed: ReadonlyMap<string, string>): void => {
    const text = written(changed);
    const own = [...changed].filter(([key]) => !key.startsWith(HOST_KEYS));
    if (Buffer.byteLength(written(own)) > STATE_LIMIT_BYTES) {
      throw new AgentError(
        "generic",
        `The state of ${instance} would exceed ${STATE_LIMIT_BYTES} bytes; nothing was changed. Keep less in ctx.state.`,
      );
    }
    // A power cut can tear it, so this is not for what a plugin keeps.
    if (own.length === 0 && record.size > 0 && !record.has(OWNER_KEY) && overwrite(file, text)) return;
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      writeFileSync(`${file}.new`, text, { mode: 0o600 });
      renameSync(`${file}.new`, file);
    } catch (error) {
      throw new AgentError(
        "generic",
        `The state of ${instance} cannot be written (${systemCode(error)}): check ${folder}.`,
      );
    }
    if (own.length > 0) for (const path of [file, folder]) syncSoon(path);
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
        // A full disk must not make a stop fail. What stays in the file is proven against the world by whoever reads it.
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

/** Opens the store in a folder, which is made when it is first written to. */
export function openStateStore(folder: string): StateStore {
  const open = new Map<string, InstanceState>();
  return {
    of(instance) {
      const known = open.get(instance) ?? openInstance(folder, instance);
      open.set(instance, known);
      return known;
    },
    instances() {
      try {
        const names = readdirSync(folder).filter((name) => name.endsWith(".json"));
        return names.map((name) => decodeURIComponent(name.slice(0, -".json".length))).sort();
      } catch {
        return [];
      }
    },
  };
}
