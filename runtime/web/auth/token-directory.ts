// Stores the tokens of one machine, one file each. No file is ever rewritten, so concurrent commands need no lock, and
// none can bring a revoked token back.

import { accessSync, constants, lchownSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { Check } from "typebox/value";
import { TokenRecord } from "../../model/records/web-tokens.ts";
import { syncDirectory, writeFileAtomic } from "../../os/atomic-file.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../os/bounded-read.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";

const SUFFIX = ".token";
const WRITABLE_BY_OTHERS = 0o022;

/**
 * A directory that does not exist holds no tokens. Every method throws SystoleError if the directory cannot be used.
 */
export class TokenDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Whether this user may read it, once it exists. */
  isAccessible(): boolean {
    try {
      accessSync(this.path, constants.R_OK | constants.X_OK);
      return true;
    } catch (error) {
      return systemCode(error) !== "EACCES";
    }
  }

  add(record: TokenRecord): void {
    this.#use(() => {
      mkdirSync(this.path, { recursive: true, mode: 0o700 });
      const file = this.#fileOf(record.id);
      writeFileAtomic(file, `${JSON.stringify(record)}\n`, { mode: 0o600, durable: true });
      // Give the file to the directory's owner, as whom the service runs.
      const { uid, gid } = statSync(this.path);
      if (process.getuid?.() === 0) lchownSync(file, uid, gid);
    });
  }

  /** A damaged file grants nothing. */
  find(id: string): TokenRecord | undefined {
    return this.#use(() => {
      try {
        const record: unknown = JSON.parse(readFileBounded(this.#fileOf(id), MAX_CREDENTIAL_BYTES).toString());
        return Check(TokenRecord, record) && record.id === id ? record : undefined;
      } catch (error) {
        if (error instanceof SyntaxError || systemCode(error) === "ENOENT") return undefined;
        throw error;
      }
    });
  }

  /** Oldest first, with the expired ones. */
  list(): TokenRecord[] {
    return this.#use((exists) => (exists ? readdirSync(this.path) : []))
      .filter((file) => file.endsWith(SUFFIX))
      .flatMap((file) => this.find(file.slice(0, -SUFFIX.length)) ?? [])
      .sort((first, other) => first.createdEpochMs - other.createdEpochMs);
  }

  remove({ id }: TokenRecord): void {
    this.#use(() => {
      rmSync(this.#fileOf(id), { force: true });
      syncDirectory(this.path);
    });
  }

  #fileOf(id: string): string {
    return join(this.path, `${id}${SUFFIX}`);
  }

  #use<Result>(work: (exists: boolean) => Result): Result {
    try {
      const stat = statSync(this.path, { throwIfNoEntry: false });
      if (stat?.isDirectory() && (stat.mode & WRITABLE_BY_OTHERS) !== 0) {
        const text = `Other users can write to ${this.path}, and could give themselves a token. Check its files, then run "chmod 700 ${this.path}".`;
        throw new SystoleError("directory-permission", text);
      }
      return work(stat !== undefined);
    } catch (error) {
      if (error instanceof SystoleError) throw error;
      const text = `The token directory ${this.path} cannot be used (${errorText(error)}).`;
      throw ["EACCES", "EPERM"].includes(systemCode(error))
        ? new SystoleError("directory-permission", `${text} Run the command as root, or give another --dir.`)
        : new SystoleError("directory-unwritable", text);
    }
  }
}
