// Turns the bytes of a file into the content that the members store, and reads such a content back.

import { randomBytes } from "node:crypto";
import { bytesOf, isValidOwner, MAX_FILE_BYTES, type OwnedFile, SALT_BYTES } from "../../model/files/parameters.ts";
import { pathProblem } from "../../model/files/rules.ts";
import { digestOf } from "../../node/files/store.ts";
import { invalidData } from "../../os/errors.ts";
import type { Session } from "../session.ts";

/** The node may have to ask each member, or wait until each has stored the contents. */
const TIMEOUT = { timeoutMs: 180_000 };
/** Each request ends within its timeout, also if 63 members fetch it. */
const BATCH_CHARACTERS = 512 * 1024;
/** The first line of a key in PEM, OpenSSH or OpenPGP format. */
const PRIVATE_KEY = /-----BEGIN [A-Z0-9 ]*PRIVATE KEY( BLOCK)?-----/;

export type ContentSession = Pick<Session, "who" | "call">;
/** Contents that the cluster may not have yet, by digest. */
export type Contents = ReadonlyMap<string, Uint8Array>;

/** A file to set. What is left out stays as it is. */
export interface FileInput {
  readonly path: string;
  /** At most 1 MiB. A text is stored as UTF-8. */
  readonly content: string | Uint8Array;
  /** `USER` or `USER:GROUP`. Default: `root:root`. */
  readonly owner?: string;
  /** Such as `0640`. Default: `0644`, or `0600` for a private file. */
  readonly mode?: string;
  /** Treats the content as a secret. Default: true if it has a private key, or is new and not for all to read. */
  readonly private?: boolean;
}

/** The defaults for a file that no resource owns yet, by its path. */
export type NewFileDefaults = ReadonlyMap<string, Pick<FileInput, "owner" | "mode">>;

export interface DescribedFiles {
  readonly files: readonly OwnedFile[];
  readonly contents: Contents;
}

/** Undefined if no member has it. */
export async function readContent(session: ContentSession, digest: string): Promise<Uint8Array | undefined> {
  const { content } = await session.call("file-read", { who: session.who, digest }, TIMEOUT);
  return content === undefined ? undefined : Buffer.from(content, "base64");
}

export async function storeContents(session: ContentSession, contents: Contents): Promise<void> {
  const waiting = [...contents.values()].map((content) => Buffer.from(content).toString("base64"));
  while (waiting.length > 0) {
    let characters = 0;
    const excess = waiting.findIndex(({ length }, at) => {
      characters += length;
      return at > 0 && characters > BATCH_CHARACTERS;
    });
    await session.call("file-store", { contents: waiting.splice(0, excess < 0 ? waiting.length : excess) }, TIMEOUT);
  }
}

/** Whether a mode keeps other users from reading. */
export function isHidden(mode: string): boolean {
  return /[0-3]$/.test(mode);
}

/** The owner and mode to use. @throws SystoleError `bad-value` */
export function accessOf({ path, ...input }: Omit<FileInput, "content">, isPrivate: boolean, present?: OwnedFile) {
  // A file that becomes private must not keep a mode that lets everybody read it.
  const kept = present?.isPrivate === false && isPrivate ? undefined : present?.mode;
  const { owner = present?.owner ?? "root:root", mode = kept ?? (isPrivate ? "0600" : "0644") } = input;
  if (!isValidOwner(owner)) throw invalidData("bad-value", `The owner of ${path} is not USER or USER:GROUP.`);
  if (!/^0?[0-7]{3}$/.test(mode))
    throw invalidData("bad-value", `The mode of ${path} is not three octal digits, such as 0640.`);
  return { owner, mode: mode.padStart(4, "0") };
}

/** An unchanged private file keeps its salt, and so its digest. */
async function salted(session: ContentSession, bytes: Buffer, present: OwnedFile | undefined): Promise<Uint8Array> {
  const mayBeSame = present?.isPrivate === true && present.size === bytes.length;
  const stored = mayBeSame ? await readContent(session, present.digest) : undefined;
  const isSame = mayBeSame && stored !== undefined && bytes.equals(bytesOf(present, stored));
  return isSame ? stored : Buffer.concat([randomBytes(SALT_BYTES), bytes]);
}

/** `present`: the files of the configuration. @throws SystoleError `bad-value`, `too-large` */
export async function describeFiles(
  session: ContentSession,
  inputs: readonly FileInput[],
  present: readonly OwnedFile[],
  defaults: NewFileDefaults = new Map(),
): Promise<DescribedFiles> {
  const known = new Map(present.map((file) => [file.path, file]));
  const files: OwnedFile[] = [];
  const contents = new Map<string, Uint8Array>();
  for (const given of inputs) {
    const { path } = given;
    const former = known.get(path);
    const input = former === undefined ? { ...defaults.get(path), ...given } : given;
    const bytes = Buffer.from(input.content);
    const problem = files.some((file) => file.path === path) ? "it is given twice" : pathProblem(path);
    if (problem !== undefined) throw invalidData("bad-value", `${JSON.stringify(path)} cannot be set: ${problem}.`);
    if (bytes.length > MAX_FILE_BYTES) throw tooLarge(path);

    const wasPrivate = former?.isPrivate ?? isHidden(input.mode ?? "0644");
    const isPrivate = input.private ?? (wasPrivate || PRIVATE_KEY.test(bytes.toString("latin1")));
    const content = isPrivate ? await salted(session, bytes, former) : bytes;
    const digest = digestOf(content);
    // A default does not let everybody read a private file.
    const { mode, ...others } = input;
    const keepsMode = given.mode !== undefined || !isPrivate || isHidden(mode ?? "");
    files.push({
      path,
      ...accessOf(keepsMode ? input : others, isPrivate, former),
      size: bytes.length,
      digest,
      isPrivate,
    });
    contents.set(digest, content);
  }
  return { files, contents };
}

export function tooLarge(path: string) {
  return invalidData("too-large", `${path} has more than 1 MiB. A resource owns configuration, not programs or data.`);
}

/** Undefined for bytes that are no text. */
export function textOf(bytes: Uint8Array): string | undefined {
  const text = Buffer.from(bytes).toString();
  return !text.includes("\0") && Buffer.from(text).equals(bytes) ? text : undefined;
}
