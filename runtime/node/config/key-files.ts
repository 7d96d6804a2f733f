// The cluster key while it is being changed. Beside the key's file there is a second one then, so that a node that starts again in the middle
// still understands those that are a step ahead or behind.

import { existsSync, linkSync, renameSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "../../os/atomic-file.ts";
import type { SealKeys } from "../network/encryption.ts";
import { keyFingerprint, readKeyFile, writeKeyFile } from "./key.ts";

/** The files of one node. */
export class KeyFiles {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /** The key that comes after the present one. An administrator may put it there himself. */
  get next(): string {
    return `${this.#file}.next`;
  }

  get #last(): string {
    return `${this.#file}.last`;
  }

  /**
   * What counts now.
   * @throws SystoleError as `readKeyFile`.
   */
  read(): SealKeys {
    const key = readKeyFile(this.#file);
    const other = [this.next, this.#last].find((file) => existsSync(file));
    return other === undefined ? { key } : { key, otherKey: readKeyFile(other) };
  }

  /** Keeps the key that is to come. Without one, the file has to be there. What is wrong, in words; undefined when it is there. */
  learn(fingerprint: string, key: Uint8Array | undefined): string | undefined {
    const present = keyFingerprint(readKeyFile(this.#file));
    if (present === fingerprint) return undefined;
    // A third key would take the place of one that another node may still speak with, and the two would lose each other.
    if (existsSync(this.#last) && keyFingerprint(readKeyFile(this.#last)) !== present) return unfinished(present);
    if (key !== undefined) {
      const other = existsSync(this.next) ? keyFingerprint(readKeyFile(this.next)) : fingerprint;
      if (other !== fingerprint) return unfinished(other);
      const written = `${this.next}.new`;
      rmSync(written, { force: true });
      writeKeyFile(written, key);
      renameSync(written, this.next);
    }
    if (!existsSync(this.next)) return `it has no file ${this.next}. Copy it there, readable by its owner only`;
    const found = keyFingerprint(readKeyFile(this.next));
    if (found !== fingerprint) return `its file ${this.next} has another key (fingerprint ${found})`;
    syncDirectory(dirname(this.#file));
    return undefined;
  }

  /** Not every node could learn this key, and none uses it. */
  drop(fingerprint: string): undefined {
    if (existsSync(this.next) && keyFingerprint(readKeyFile(this.next)) === fingerprint) rmSync(this.next);
  }

  /** The next key takes the place of the present one, which is kept for the others. */
  use(fingerprint: string): string | undefined {
    if (keyFingerprint(readKeyFile(this.#file)) === fingerprint) return undefined;
    if (!existsSync(this.next) || keyFingerprint(readKeyFile(this.next)) !== fingerprint)
      return `it does not have the key with the fingerprint ${fingerprint}`;
    rmSync(this.#last, { force: true });
    linkSync(this.#file, this.#last);
    renameSync(this.next, this.#file);
    syncDirectory(dirname(this.#file));
    return undefined;
  }

  /** Only the key with this fingerprint counts from now on. */
  forget(fingerprint: string): string | undefined {
    const found = keyFingerprint(readKeyFile(this.#file));
    if (found !== fingerprint) return `its key has another fingerprint (${found})`;
    for (const file of [this.next, this.#last]) rmSync(file, { force: true });
    syncDirectory(dirname(this.#file));
    return undefined;
  }
}

function unfinished(fingerprint: string): string {
  return `it is in the middle of a change to the key ${fingerprint}. End that one first: systole key change --fingerprint ${fingerprint}`;
}
