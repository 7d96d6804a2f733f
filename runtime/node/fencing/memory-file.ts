// Stores what a node remembers of its own fencing, such as its keys on shared storage (services/fencer/memory.ts). The
// record is valid for one boot. It has two copies: in the state directory, and in the boot memory, a directory in a
// memory file system.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { tryParseJson } from "../../model/values/text.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { errorText } from "../../os/errors.ts";
import { bootId } from "../../os/processes/proc.ts";
import type { BootMemory } from "../../plugin-host/mod.ts";
import { type FencingMemory, fencingMemorySchema } from "../../services/fencer/memory.ts";

/** The file's name. It has no ".json", because such files in the boot memory belong to resources. */
const FILE = "fencing";

const validator = Compile(Type.Object({ boot: Type.String(), count: Type.Number(), memory: fencingMemorySchema }));

export class FencingMemoryFile {
  /** What earlier processes have saved on this boot. */
  readonly saved: FencingMemory | undefined;
  readonly #file: string;
  readonly #bootMemory: Pick<BootMemory, "read" | "write">;
  readonly #boot: string;
  /** Numbers the writes, so that the newer copy is known if a write has reached only one of them. */
  #count: number;

  constructor(stateDirectory: string, bootMemory: Pick<BootMemory, "read" | "write">, boot = bootId() ?? "") {
    this.#file = join(stateDirectory, FILE);
    this.#bootMemory = bootMemory;
    this.#boot = boot;

    const [latest] = [bootMemory.read(FILE), tryOrUndefined(() => readFileSync(this.#file, "utf8"))]
      .map((text = "") => tryParseJson(text))
      .flatMap((copy) => (validator.Check(copy) && copy.boot === boot ? [copy] : []))
      .sort((a, b) => b.count - a.count);
    this.saved = latest?.memory;
    this.#count = latest?.count ?? 0;
  }

  /** Returns the problem if neither copy could be written. */
  save(memory: FencingMemory): string | undefined {
    this.#count += 1;
    const text = JSON.stringify({ boot: this.#boot, count: this.#count, memory });
    const isCopied = this.#bootMemory.write(FILE, text);

    try {
      writeFileAtomic(this.#file, text, { mode: 0o600 });
      return undefined;
    } catch (error) {
      const problem = `${this.#file} cannot be written (${errorText(error)}), so this node could undo its own fence. Repair the disk, and start the node again.`;
      return isCopied ? undefined : problem;
    }
  }
}
