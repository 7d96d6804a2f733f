// Watches a project for changes. It watches each directory, because the recursive watch of Node.js follows the inodes
// of files, and so loses a file that an editor saves by rename.

import { type FSWatcher, readdirSync, watch } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { systemCode } from "../../../os/errors.ts";

/** Editors write a file in several steps; writes within this time count as one change. */
const DEBOUNCE_MS = 30;
const IGNORED_NAME = /^(node_modules|\.git)$|~$|\.sw.$/;
/** Errors for which a subdirectory is skipped: it has just been removed, or the bundler could not read it either. */
const IGNORED_ERRORS = ["ENOENT", "ENOTDIR", "EACCES"];

export class ProjectWatcher {
  readonly #root: string;
  readonly #stop: AbortSignal;
  readonly #watchers: FSWatcher[] = [];
  #hasChanged = false;
  #wake = (): void => undefined;

  constructor(root: string, stop: AbortSignal) {
    this.#root = root;
    this.#stop = stop;
    stop.addEventListener("abort", () => this.#wake(), { once: true });
    this.#watch(root);
  }

  /** Waits for a change, and returns true. Returns false once the watcher is stopped or closed. */
  async next(): Promise<boolean> {
    if (!this.#hasChanged && !this.#stop.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    await sleep(DEBOUNCE_MS);
    if (this.#stop.aborted || this.#watchers.length === 0) return false;

    // Directories may have been added or replaced. The caller reads the files afterwards, so it misses no change.
    this.close();
    this.#hasChanged = false;
    this.#watch(this.#root);
    return true;
  }

  close(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }

  #watch(directory: string): void {
    try {
      const watcher = watch(directory, (_type, name) => this.#onChange(name ?? ""));
      this.#watchers.push(watcher.on("error", () => this.#onChange("")));

      for (const entry of readdirSync(directory, { withFileTypes: true }))
        if (entry.isDirectory() && !IGNORED_NAME.test(entry.name)) this.#watch(join(directory, entry.name));
    } catch (error) {
      if (directory !== this.#root && IGNORED_ERRORS.includes(systemCode(error) ?? "")) return;
      this.close();
      throw error;
    }
  }

  #onChange(name: string): void {
    if (IGNORED_NAME.test(name)) return;
    this.#hasChanged = true;
    this.#wake();
  }
}
