// Key files during a key rotation. A second file lies beside the current key, so that a node that restarts midway can
// still decrypt traffic from peers that are a step ahead or behind.
//
// A rotation calls `learn`, `use` and `forget`, in that order. `drop` undoes `learn`.

import { existsSync, linkSync, renameSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "../../os/atomic-file.ts";
import type { ClusterKeys } from "../network/encryption.ts";
import { keyFingerprint, readKeyFile, writeKeyFile } from "./key.ts";

/** Methods that return a string return the reason for a failure, or undefined. */
export class KeyFiles {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /** Path of the next key. An administrator may put it there by hand. */
  get next(): string {
    return `${this.#file}.next`;
  }

  /** Path of the previous key, which still decrypts until the rotation ends. */
  get #last(): string {
    return `${this.#file}.last`;
  }

  /** @throws SystoleError as `readKeyFile`. */
  read(): ClusterKeys {
    const key = readKeyFile(this.#file);
    const other = [this.next, this.#last].find((file) => existsSync(file));
    return other === undefined ? { key } : { key, otherKey: readKeyFile(other) };
  }

  /** Stores the next key. Without `key`, its file must already exist. */
  learn(fingerprint: string, key: Uint8Array | undefined): string | undefined {
    const present = keyFingerprint(readKeyFile(this.#file));
    if (present === fingerprint) return undefined;
    // Refuse while an earlier rotation is unfinished. A third key would replace a key that a peer may still use, and
    // the two nodes would lose contact.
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

  /** Rolls back a key that not every node could store, and that none uses. */
  drop(fingerprint: string): undefined {
    if (existsSync(this.next) && keyFingerprint(readKeyFile(this.next)) === fingerprint) rmSync(this.next);
  }

  /** Makes the next key current, and keeps the old one for decrypting. */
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

  /** Deletes all keys but the one with this fingerprint. */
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
