// The availability record on disk, with one mark (observation) in each line of JSON. It is written in the background,
// and no other work of the node waits for it.

import { open, readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import { Compile } from "typebox/compile";
import { type Mark, markSchema } from "../../../model/records/availability/marks.ts";
import { tryParseJson } from "../../../model/values/text.ts";
import { errorText, systemCode } from "../../../os/errors.ts";
import { MAX_MARKS } from "../availability/mark-set.ts";

const FILE = "availability.jsonl";

const validator = Compile(markSchema);

export interface MarkFileOptions {
  /** The state directory, which this process has locked. */
  readonly directory: string;
  /** All marks that the file is to have. */
  readonly retained: () => readonly Mark[];
  readonly warn: (text: string) => void;
  readonly maxLines?: number;
}

export class MarkFile {
  readonly #options: MarkFileOptions;
  readonly #path: string;
  #lines = 0;
  #waiting: Mark[] = [];
  #writing: Promise<void> = Promise.resolve();
  /** A write has failed, so the next one replaces the file. */
  #isIncomplete = false;

  constructor(options: MarkFileOptions) {
    this.#options = options;
    this.#path = join(options.directory, FILE);
  }

  /** Skips unreadable lines, such as one that a power cut has torn. The other members supply what is missing. */
  async load(): Promise<Mark[]> {
    const text = await readFile(this.#path, "utf8").catch((error: unknown) => {
      if (systemCode(error) !== "ENOENT") this.#options.warn(`${this.#path} cannot be read (${errorText(error)}).`);
      return "";
    });
    const lines = text.split("\n").filter((line) => line !== "");
    this.#lines = lines.length;
    return lines.map(tryParseJson).filter((value) => validator.Check(value));
  }

  add(marks: readonly Mark[]): void {
    if (marks.length === 0) return;
    const isQueued = this.#waiting.length > 0;
    for (const mark of marks) this.#waiting.push(mark);
    if (!isQueued) this.#writing = this.#writing.then(() => this.#write());
  }

  /** Resolves when all that was added is on the disk, or has failed to be. */
  flush(): Promise<void> {
    return this.#writing;
  }

  async #write(): Promise<void> {
    const { retained, warn, maxLines = 3 * MAX_MARKS } = this.#options;
    const added = this.#waiting;
    this.#waiting = [];
    try {
      if (this.#isIncomplete || this.#lines + added.length > maxLines) {
        const all = retained();
        await writeLines(`${this.#path}.new`, "w", all);
        await rename(`${this.#path}.new`, this.#path);
        this.#lines = all.length;
      } else {
        await writeLines(this.#path, "a", added);
        this.#lines += added.length;
      }
      this.#isIncomplete = false;
    } catch (error) {
      if (!this.#isIncomplete)
        warn(`${this.#path} cannot be written (${errorText(error)}). The other nodes keep the record.`);
      this.#isIncomplete = true;
    }
  }
}

/** Each write begins a new line, in case the last one was torn. */
async function writeLines(path: string, flags: "a" | "w", marks: readonly Mark[]): Promise<void> {
  const file = await open(path, flags, 0o600);
  try {
    await file.writeFile(`\n${marks.map((mark) => JSON.stringify(mark)).join("\n")}\n`);
    await file.datasync();
  } finally {
    await file.close();
  }
}
