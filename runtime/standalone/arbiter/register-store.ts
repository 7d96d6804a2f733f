// The arbiter's durable compare-and-swap registers: one file each, replaced atomically and synced before the reply.
//
// Each version of a register has a tag, which a write must name. A tag is a random id of the file plus a counter, so it
// is never reused: not after the register is deleted and recreated, and not when the same text is written again.

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { isRecord } from "../../kernel/objects.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { realFiles, type StoreFiles } from "../../node/store/files.ts";
import { KeyedQueues } from "../../os/concurrency.ts";
import { SystoleError } from "../../os/errors.ts";

/** A generous limit: the text that a cluster stores has a few hundred characters. */
export const MAX_REGISTER_BYTES = 65_536;
/** Each cluster uses one register. */
const MAX_REGISTERS = 1_024;

const NAME = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,126}[A-Za-z0-9])?$/;
const SUFFIX = ".register";
const UNFINISHED = ".new";

export interface Register {
  readonly text: string;
  /** A strong entity tag without its quotes. */
  readonly tag: string;
}

/** The precondition of a write: the current tag, or that the register does not exist. */
export type Condition = { readonly tag: string } | "nothing";

export type Replaced = { readonly replaced: true; readonly tag: string } | { readonly replaced: false };

export function isRegisterName(name: string): boolean {
  return NAME.test(name);
}

/** The registers of a directory, which this process must have locked (see lockStateDirectory). */
export class RegisterStore {
  readonly #directory: string;
  readonly #files: StoreFiles;
  /** Serialises the access to each register. */
  readonly #queues = new KeyedQueues<string>(1);
  readonly #cache = new Map<string, Register | undefined>();

  constructor(directory: string, files: StoreFiles = realFiles) {
    this.#directory = directory;
    this.#files = files;
  }

  /** Throws SystoleError if the file is damaged, because it must never be reported as empty. */
  read(name: string): Promise<Register | undefined> {
    return this.#queues.run(name, () => this.#load(name));
  }

  /**
   * Resolves when the write is durable. After SystoleError `disk-…` the outcome is unknown, and the process should
   * exit.
   */
  replace(name: string, text: string, condition: Condition): Promise<Replaced> {
    return this.#queues.run(name, async () => {
      const current = await this.#load(name);
      const meets = condition === "nothing" ? current === undefined : current?.tag === condition.tag;
      if (!meets) return { replaced: false };
      if (current === undefined) await this.#refuseTooMany();
      const register = { text, tag: nextTag(current?.tag) };
      this.#cache.delete(name);
      await this.#write(name, register);
      this.#cache.set(name, register);
      return { replaced: true, tag: register.tag };
    });
  }

  async count(): Promise<number> {
    return (await this.#files.list(this.#directory)).filter((each) => each.endsWith(SUFFIX)).length;
  }

  async #load(name: string): Promise<Register | undefined> {
    if (this.#cache.has(name)) return this.#cache.get(name);
    const path = join(this.#directory, `${name}${SUFFIX}`);
    const names = await this.#files.list(this.#directory);
    const register = names.includes(`${name}${SUFFIX}`) ? parse(await this.#files.read(path), path) : undefined;
    if (register !== undefined) this.#cache.set(name, register);
    return register;
  }

  async #refuseTooMany(): Promise<void> {
    if ((await this.count()) < MAX_REGISTERS) return;
    const text = `There are ${MAX_REGISTERS} registers in ${this.#directory} already, which is the limit. Remove those of clusters that no longer exist.`;
    throw new SystoleError("too-many-requests", text);
  }

  async #write(name: string, register: Register): Promise<void> {
    const path = join(this.#directory, `${name}${SUFFIX}`);
    const file = await this.#files.open(`${path}${UNFINISHED}`, true);
    try {
      await file.write(Buffer.from(`${JSON.stringify(register)}\n`), 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#files.rename(`${path}${UNFINISHED}`, path);
    await this.#files.syncDirectory(this.#directory);
  }
}

function nextTag(before: string | undefined): string {
  const [fileId = randomUUID(), count = "0"] = before?.split(".") ?? [];
  return `${fileId}.${Number(count) + 1}`;
}

function parse(bytes: Uint8Array, path: string): Register {
  const value = tryParseJson(Buffer.from(bytes).toString("utf8"));
  const { text, tag } = isRecord(value) ? value : {};
  if (typeof text === "string" && typeof tag === "string") return { text, tag };

  throw new SystoleError(
    "store-damaged",
    `${path} is damaged, so requests for this register fail. Remove it: the cluster recreates it as soon as a majority of its nodes is connected.`,
  );
}
