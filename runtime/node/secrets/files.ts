// The values of the cluster's secrets on this node: one file for each revision, and a copy in memory, so that no call
// waits for the disk.

import { createHash } from "node:crypto";
import { join } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { tryParseJson } from "../../model/values/text.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import { type Secret, secretSchema } from "../../protocol/peer/secrets.ts";
import { realFiles, type StoreFiles, saveJson, TEMPORARY_SUFFIX } from "../store/files.ts";

/** Relative to the state directory. */
const DIRECTORY = "secrets";
const FORMAT = "systole-secret";
/** Format version. A file with any other is left alone. */
const VERSION = 1;

const checkFile = Compile(
  Type.Object({
    format: Type.Literal(FORMAT),
    version: Type.Literal(VERSION),
    secret: secretSchema,
    /** Detects a damaged value, which would otherwise spread to every node that fetches it. */
    sha256: Type.String(),
  }),
);

export interface SecretFilesOptions {
  readonly stateDirectory: string;
  readonly warn: (text: string) => void;
  /** Receives each value before anything can use it. */
  readonly onValue?: (value: string) => void;
  readonly files?: StoreFiles;
}

function checksum({ name, revision, base, value }: Secret): string {
  return createHash("sha256")
    .update(JSON.stringify([name, revision, base.adminEpoch, base.epoch, value]))
    .digest("hex");
}

export function secretPath(stateDirectory: string, revision: string): string {
  return join(stateDirectory, DIRECTORY, `${revision}.json`);
}

export function secretFileContent(secret: Secret): object {
  return { format: FORMAT, version: VERSION, secret, sha256: checksum(secret) };
}

/**
 * The system's code for a failure. The message of the store's error would say that the node stops, which is not true
 * here.
 */
function causeOf(error: unknown): string {
  return (error instanceof Error && systemCode(error.cause)) || errorText(error);
}

export class SecretFiles {
  readonly #options: SecretFilesOptions;
  readonly #files: StoreFiles;
  readonly #directory: string;
  /** By revision. */
  readonly #secrets = new Map<string, Secret>();
  readonly #durable = new Set<string>();
  readonly #warnings = new Set<string>();
  readonly #inTurn = concurrencyLimit(1);

  constructor(options: SecretFilesOptions) {
    this.#options = options;
    this.#files = options.files ?? realFiles;
    this.#directory = join(options.stateDirectory, DIRECTORY);
  }

  /** Never rejects: what cannot be read counts as missing, and is fetched again. */
  async load(): Promise<void> {
    const names = await this.#files.list(this.#directory).catch((error: unknown) => {
      if (causeOf(error) !== "ENOENT") this.#warn(`${this.#directory} cannot be read (${causeOf(error)}).`);
      return [];
    });

    for (const name of names) {
      const path = join(this.#directory, name);
      const work = name.endsWith(TEMPORARY_SUFFIX) ? this.#files.remove(path) : this.#read(path);
      await work.catch((error: unknown) => this.#warn(`${path} cannot be read (${causeOf(error)}).`));
    }
  }

  get all(): readonly Secret[] {
    return [...this.#secrets.values()];
  }

  get(revision: string): Secret | undefined {
    return this.#secrets.get(revision);
  }

  isDurable(revision: string): boolean {
    return this.#durable.has(revision);
  }

  /** The value is usable at once. Resolves when it is on the disk, or with the reason why it is not. */
  add(secret: Secret): Promise<string | undefined> {
    this.#remember(secret);
    return this.#change("written to", async () => {
      if (this.#durable.has(secret.revision) || !this.#secrets.has(secret.revision)) return;
      await this.#write(secret);
      this.#durable.add(secret.revision);
    });
  }

  /** Never rejects. A value that cannot be erased stays listed. */
  async remove({ revision }: Secret): Promise<void> {
    await this.#change("erased from", async () => {
      if (!this.#secrets.has(revision)) return;
      await this.#files.makeDirectory(this.#directory);
      await this.#files.remove(this.#pathOf(revision));
      await this.#files.syncDirectory(this.#directory);
      this.#secrets.delete(revision);
      this.#durable.delete(revision);
    });
  }

  /** Resolves when the pending writes have ended. */
  flush(): Promise<void> {
    return this.#inTurn(async () => undefined);
  }

  #pathOf(revision: string): string {
    return secretPath(this.#options.stateDirectory, revision);
  }

  #remember(secret: Secret): void {
    this.#options.onValue?.(secret.value);
    this.#secrets.set(secret.revision, secret);
  }

  async #read(path: string): Promise<void> {
    const file = tryParseJson(new TextDecoder().decode(await this.#files.read(path)));
    if (checkFile.Check(file) && file.sha256 === checksum(file.secret) && path === this.#pathOf(file.secret.revision)) {
      this.#remember(file.secret);
      this.#durable.add(file.secret.revision);
    } else this.#warn(`${path} is damaged or of a newer release, and is ignored. Check "systole secret list".`);
  }

  async #write(secret: Secret): Promise<void> {
    const path = this.#pathOf(secret.revision);
    const content = secretFileContent(secret);

    await this.#files.makeDirectory(this.#directory);
    await saveJson(this.#files, path, content).finally(() => this.#files.remove(path + TEMPORARY_SUFFIX));
  }

  async #change(action: string, work: () => Promise<void>): Promise<string | undefined> {
    try {
      await this.#inTurn(work);
      this.#warnings.clear();
      return undefined;
    } catch (error) {
      const problem = `A secret cannot be ${action} ${this.#directory} (${causeOf(error)}).`;
      this.#warn(problem);
      return problem;
    }
  }

  /** Gives each warning only once, because a failed change is retried. */
  #warn(text: string): void {
    if (!this.#warnings.has(text)) this.#options.warn(text);
    this.#warnings.add(text);
  }
}
