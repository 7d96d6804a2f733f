// What this node has written to the paths that resources own. With it, the node tells its own files from those of a
// person, and takes back a replacement that a crash has interrupted.

import { mkdir, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import * as Type from "typebox";
import { Check } from "typebox/schema";
import { tryParseJson } from "../../model/values/text.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { writeFileDurably } from "../../os/durable-file.ts";
import { ifMissing } from "../capabilities/files/paths.ts";
import type { StagedFile } from "./replacement.ts";

const FORMAT = { format: "systole-files", version: 1 } as const;

const writtenSchema = Type.Object({
  path: Type.String(),
  /** The file's parameter. */
  value: Type.String(),
  fingerprint: Type.String(),
  /** A person has put these bytes there. */
  isAdopted: Type.Optional(Type.Literal(true)),
  /** Only for the first version at this path. `keptAs` is the suffix of what was there, if anything was. */
  first: Type.Optional(Type.Object({ resource: Type.String(), keptAs: Type.Optional(Type.String()) })),
});
export type WrittenFile = Type.Static<typeof writtenSchema>;

const ledgerSchema = Type.Object({
  format: Type.Literal(FORMAT.format),
  version: Type.Literal(FORMAT.version),
  written: Type.Array(writtenSchema),
  pending: Type.Array(Type.Object({ path: Type.String(), existed: Type.Boolean() })),
});

export class Ledger {
  readonly #file: string;
  readonly #inTurn = concurrencyLimit(1);
  #written: ReadonlyMap<string, WrittenFile> = new Map();
  #pending: readonly StagedFile[] = [];

  constructor(file: string) {
    this.#file = file;
  }

  /** Without a valid ledger, every file that differs counts as a person's, and is kept. */
  async load(): Promise<void> {
    const saved = tryParseJson((await readFile(this.#file, "utf8").catch(ifMissing)) ?? "");
    if (!Check(ledgerSchema, saved)) return;

    this.#written = new Map(saved.written.map((file) => [file.path, file]));
    this.#pending = saved.pending;
  }

  written(path: string): WrittenFile | undefined {
    return this.#written.get(path);
  }

  /** The files of which the node has written only one version, for this resource. */
  firstVersions(resource: string): WrittenFile[] {
    return [...this.#written.values()].filter(({ first }) => first?.resource === resource);
  }

  /** From here on, the files at these paths count as a person's. */
  forget(paths: readonly string[]): Promise<void> {
    return this.#update([], (pending) => [...pending], paths);
  }

  /** The files whose replacement is neither final nor undone. */
  get pending(): readonly StagedFile[] {
    return this.#pending;
  }

  /** Call before the files are swapped. */
  begin(files: readonly StagedFile[]): Promise<void> {
    return this.#update([], (pending) => [...pending, ...files]);
  }

  /** Ends the replacement of `files`. With `written`, it is final from here on. */
  end(files: readonly StagedFile[], written: readonly WrittenFile[] = []): Promise<void> {
    const paths = new Set(files.map(({ path }) => path));
    return this.#update(written, (pending) => pending.filter(({ path }) => !paths.has(path)));
  }

  /** The memory changes only after the disk, so both agree when a write fails. */
  #update(
    added: readonly WrittenFile[],
    change: (pending: readonly StagedFile[]) => StagedFile[],
    forgotten: readonly string[] = [],
  ): Promise<void> {
    return this.#inTurn(async () => {
      const written = new Map([...this.#written, ...added.map((file) => [file.path, file] as const)]);
      for (const path of forgotten) written.delete(path);
      const pending = change(this.#pending);
      await mkdir(dirname(this.#file), { recursive: true, mode: 0o700 });
      await writeFileDurably(this.#file, JSON.stringify({ ...FORMAT, written: [...written.values()], pending }));
      [this.#written, this.#pending] = [written, pending];
    });
  }
}
