// The persistent state of each instance on this node: one small JSON file, written atomically. It has the plugin's
// values (`ctx.state`) and the host's, such as the start record and the daemon's record.
//
// The host's values need no fsync, because a crash of the machine ends what they describe. A plugin's values may
// describe its data, so they are synced, but in the background: a hung disk must not delay a failover.
//
// Only a change is written, and a lazy change only with the next other change, so an idle cluster leaves the disk
// alone.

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
import { tryOrUndefined } from "../../os/best-effort.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { systemCode } from "../../os/errors.ts";
import { instanceFileName } from "./instance-file.ts";

/** The limit for all values that a plugin stores for one instance. */
const STATE_LIMIT_BYTES = 64 * 1024;

/** The plugin's values, and the host's under `host:` keys. */
export interface InstanceState {
  get(key: string): string | undefined;
  /**
   * Stores a value, and those of `more` in the same write. Throws AgentError `generic` if the plugin would hold too
   * much, or the file cannot be written.
   */
  set(key: string, value: string, more?: Readonly<Record<string, string>>): void;
  /** Like `set`, but the value may stay in memory. Absent if all values are written at once. */
  setLazily?(key: string, value: string): void;
  /** Removes the keys. Never throws. */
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

function readStateFile(file: string): Map<string, string> {
  const values = new Map<string, string>();
  // Most resources have no file on most nodes, and an exception costs more than this check.
  if (!existsSync(file)) return values;
  try {
    const parsed: unknown = JSON.parse(readFileSync(file, "utf8"));
    if (typeof parsed === "object" && parsed !== null) {
      for (const [key, value] of Object.entries(parsed)) if (typeof value === "string") values.set(key, value);
    }
  } catch {
    // A missing or invalid file is an empty state. The monitor finds out what runs.
  }
  return values;
}

const oneAtATime = concurrencyLimit(1);
const unsynced = new Set<string>();

/**
 * Syncs a file or directory in the background. One sync runs at a time, because the node's store shares the thread
 * pool.
 */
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

/** Removed or replaced files that are still open. */
let pendingCloses = 0;
const MAX_PENDING_CLOSES = 256;

/**
 * Keeps the file open while it is removed or replaced, and closes it in the background: the file system frees blocks at
 * the last close, which may wait for the disk.
 */
function unlinkWithoutWaiting(file: string, unlink: () => void): void {
  // Without a free descriptor, `unlink` may block this thread.
  const descriptor = pendingCloses < MAX_PENDING_CLOSES ? tryOrUndefined(() => openSync(file, "r")) : undefined;
  try {
    unlink();
  } finally {
    if (descriptor !== undefined) void closeSoon(descriptor);
  }
}

async function closeSoon(descriptor: number): Promise<void> {
  pendingCloses += 1;
  await oneAtATime(() => new Promise((resolve) => close(descriptor, resolve)));
  pendingCloses -= 1;
}

function serialize(values: Iterable<readonly [string, string]>): string {
  return JSON.stringify(Object.fromEntries([...values].sort(([a], [b]) => (a < b ? -1 : 1))));
}

/**
 * Scopes the state to one plugin. After a change of agent, the former one's keys are hidden and dropped. State without
 * an owner goes to the first writer.
 */
export function ownedState(state: InstanceState, plugin: string): InstanceState {
  const isForeign = (): boolean => (state.get(OWNER_KEY) ?? plugin) !== plugin;
  const takeOwnership = (): void => {
    if (isForeign()) state.forgetPlugin?.();
    if (state.get(OWNER_KEY) !== plugin) state.set(OWNER_KEY, plugin);
  };
  return {
    get: (key) => (isForeign() ? undefined : state.get(key)),
    set(key, value, more) {
      takeOwnership();
      state.set(key, value, more);
    },
    setLazily(key, value) {
      takeOwnership();
      (state.setLazily ?? state.set).call(state, key, value);
    },
    remove(...keys) {
      if (!isForeign()) state.remove(...keys);
    },
  };
}

/** The most bytes that are overwritten in place. The exit of a process cannot tear a write of one page. */
const PAGE_BYTES = 4_096;

/**
 * Overwrites a short file in place, padded with spaces, and returns false on failure. This avoids a rename, after which
 * ext4 would flush the file, and the next change would block.
 */
export function overwrite(file: string, text: string): boolean {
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

function pluginValues(values: ReadonlyMap<string, string>): (readonly [string, string])[] {
  return [...values].filter(([key]) => !key.startsWith(HOST_KEYS));
}

interface StoreOptions {
  readonly holdsLazyValues?: boolean;
  /** Receives the content of each file that was written or removed. */
  readonly onSaved?: (instance: string, values: ReadonlyMap<string, string>) => void;
}

class StoredState implements InstanceState {
  readonly #directory: string;
  readonly #instance: string;
  readonly #file: string;
  readonly #options: StoreOptions;
  /** The store's states that have values, or a file to remove. */
  readonly #occupied: Set<StoredState>;
  #values: Map<string, string>;
  /** The file differs from the values in memory. */
  #isUnsaved = false;

  constructor(directory: string, instance: string, options: StoreOptions, occupied: Set<StoredState>) {
    this.#directory = directory;
    this.#instance = instance;
    this.#file = join(directory, `${instanceFileName(instance)}.json`);
    this.#options = options;
    this.#occupied = occupied;
    this.#values = readStateFile(this.#file);
    if (this.#values.size > 0) occupied.add(this);
  }

  get(key: string): string | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: string, more: Readonly<Record<string, string>> = {}): void {
    const entries = [...Object.entries(more), [key, value] as const];
    if (!this.#isUnsaved && entries.every(([name, text]) => this.#values.get(name) === text)) return;

    const changed = new Map([...this.#values, ...entries]);
    this.#checkSize(changed);
    this.#write(changed);
  }

  setLazily(key: string, value: string): void {
    if (!this.#options.holdsLazyValues) this.set(key, value);
    if (this.#values.get(key) === value) return;

    const changed = new Map(this.#values).set(key, value);
    this.#checkSize(changed);
    this.#values = changed;
    this.#isUnsaved = true;
    this.#occupied.add(this);
  }

  remove(...keys: readonly string[]): void {
    if (!keys.some((key) => this.#values.has(key))) return;
    for (const key of keys) this.#values.delete(key);
    // If only the owner is left, it is removed too. Otherwise the file would stay for ever.
    if (this.#values.size === 1) this.#values.delete(OWNER_KEY);
    this.#isUnsaved = true;
    this.flush();
  }

  forgetPlugin(): void {
    const rest = new Map([...this.#values].filter(([key]) => key.startsWith(HOST_KEYS)));
    if (rest.size < this.#values.size) this.#write(rest);
  }

  /** Writes unsaved changes, or removes the file if no value is left. Never throws. */
  flush(): void {
    if (!this.#isUnsaved) return;
    try {
      if (this.#values.size > 0) this.#write(this.#values);
      else {
        unlinkWithoutWaiting(this.#file, () => rmSync(this.#file, { force: true }));
        this.#occupied.delete(this);
        this.#options.onSaved?.(this.#instance, this.#values);
      }
      this.#isUnsaved = false;
    } catch {
      // A full disk must not fail a stop. Readers verify stale entries against the system.
    }
  }

  #checkSize(changed: ReadonlyMap<string, string>): void {
    if (Buffer.byteLength(serialize(pluginValues(changed))) <= STATE_LIMIT_BYTES) return;
    throw new AgentError(
      "generic",
      `The state of ${this.#instance} would exceed ${STATE_LIMIT_BYTES} bytes; nothing was changed. Keep less in ctx.state.`,
    );
  }

  #write(changed: Map<string, string>): void {
    const text = serialize(changed);
    const hasPluginValues = pluginValues(changed).length > 0;
    // A power cut can tear an overwrite, so it is used only if the file has no values of the plugin, before or after.
    const mayOverwrite = !hasPluginValues && this.#values.size > 0 && !this.#values.has(OWNER_KEY);
    if (!mayOverwrite || !overwrite(this.#file, text)) this.#replace(text);

    if (hasPluginValues) for (const path of [this.#file, this.#directory]) syncSoon(path);
    this.#values = changed;
    this.#isUnsaved = false;
    this.#occupied.add(this);
    this.#options.onSaved?.(this.#instance, changed);
  }

  #replace(text: string): void {
    try {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      unlinkWithoutWaiting(this.#file, () => writeFileAtomic(this.#file, text, { mode: 0o600 }));
    } catch (error) {
      throw new AgentError(
        "generic",
        `The state of ${this.#instance} cannot be written (${systemCode(error)}): check ${this.#directory}.`,
      );
    }
  }
}

/**
 * Opens the states in a directory, which the first write creates. With `holdsLazyValues`, call `flush` before exiting.
 */
export function openStateStore(directory: string, options: StoreOptions = {}): StateStore & { flush(): void } {
  // Every resource that was ever probed has an empty state. An empty state is held weakly, so it lasts only while a
  // caller that may yet write has it. `occupied` holds the others.
  const open = new Map<string, WeakRef<StoredState>>();
  const occupied = new Set<StoredState>();
  const collected = new FinalizationRegistry<string>((instance) => {
    if (open.get(instance)?.deref() === undefined) open.delete(instance);
  });

  return {
    of(instance) {
      const known = open.get(instance)?.deref();
      if (known !== undefined) return known;

      const state = new StoredState(directory, instance, options, occupied);
      open.set(instance, new WeakRef(state));
      collected.register(state, instance);
      return state;
    },
    flush() {
      for (const state of occupied) state.flush();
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
