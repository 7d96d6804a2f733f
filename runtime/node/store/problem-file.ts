// The file with a node's copy of the list of problems. It lies beside the store, so that no backup has it. See "Open
// problems" in docs/internals/replicated-state.md.

import { join } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { tryParseJson } from "../../model/values/text.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import type { ProblemEntry } from "../../services/alerts/problems/list.ts";
import { problemEntrySchema } from "../../services/wire/problems.ts";
import { realFiles, saveJson, systemCause } from "./files.ts";

const FILE = "problems.json";

const validator = Compile(Type.Object({ cluster: Type.String(), entries: Type.Array(problemEntrySchema) }));

export interface ProblemFileOptions {
  readonly stateDirectory: string;
  readonly cluster: string;
  readonly warn: (text: string) => void;
}

export class ProblemFile {
  readonly #options: ProblemFileOptions;
  readonly #path: string;
  #unsaved: readonly ProblemEntry[] | undefined;
  #writes = Promise.resolve();

  constructor(options: ProblemFileOptions) {
    this.#options = options;
    this.#path = join(options.stateDirectory, FILE);
  }

  async load(): Promise<readonly ProblemEntry[]> {
    const text = await realFiles.read(this.#path).then(
      (bytes) => new TextDecoder().decode(bytes),
      (error: unknown) => (systemCode(systemCause(error)) === "ENOENT" ? undefined : ""),
    );
    const saved = text === undefined ? undefined : tryParseJson(text);
    if (validator.Check(saved)) return saved.cluster === this.#options.cluster ? saved.entries : [];

    if (text !== undefined)
      this.#options.warn(`${this.#path} cannot be read, so this node knows only the open problems of the other nodes.`);
    return [];
  }

  /** Writes in the background. A newer list replaces one that still waits. */
  save(entries: readonly ProblemEntry[]): void {
    this.#unsaved = entries;
    this.#writes = this.#writes.then(() => this.#writeUnsaved());
  }

  /** Resolves when no write is under way. */
  flush(): Promise<void> {
    return this.#writes;
  }

  async #writeUnsaved(): Promise<void> {
    const [entries, { cluster, warn }] = [this.#unsaved, this.#options];
    this.#unsaved = undefined;
    if (entries === undefined) return;

    await saveJson(realFiles, this.#path, { cluster, entries }).catch((error: unknown) =>
      warn(
        `The open problems cannot be saved in ${this.#path} (${errorText(systemCause(error))}). If all nodes restart, a page may be repeated, or lack its all-clear. Repair the disk.`,
      ),
    );
  }
}
