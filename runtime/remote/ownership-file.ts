// Stores which member owns this remote node, and the epoch that orders the owners, so that a former owner is still
// rejected after a restart of the daemon.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import * as Type from "typebox";
import { Check } from "typebox/schema";
import { realFiles, saveJson, systemCause } from "../node/store/files.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import { errorText, systemCode } from "../os/errors.ts";
import type { Ownership } from "../services/remote/contract.ts";
import { count, id } from "../services/wire/fields.ts";

const ownershipSchema = Type.Object({ epoch: count, owner: id });

export class OwnershipFile {
  readonly #path: string;
  readonly #inOrder = concurrencyLimit(1);

  constructor(stateDirectory: string) {
    this.#path = join(stateDirectory, "owner.json");
  }

  /** A damaged file counts as none: the daemon must start, or its services could not be stopped. */
  async load(warn: (text: string) => void): Promise<Ownership | undefined> {
    try {
      const saved: unknown = JSON.parse(await readFile(this.#path, "utf8"));
      if (Check(ownershipSchema, saved)) return { epoch: saved.epoch, owner: saved.owner };
      throw new Error("it names no owner");
    } catch (error) {
      if (systemCode(error) !== "ENOENT")
        warn(`${this.#path} cannot be read (${errorText(error)}), so the first member that connects is accepted.`);
      return undefined;
    }
  }

  /** Resolves with the problem, if any. Asynchronous, because a slow disk must not hold up the running calls. */
  save(ownership: Ownership): Promise<string | undefined> {
    return this.#inOrder(() => saveJson(realFiles, this.#path, ownership)).then(
      () => undefined,
      (error: unknown) => errorText(systemCause(error)),
    );
  }
}
