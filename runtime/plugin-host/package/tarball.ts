// Unpacks a .tgz from `npm pack`. The archive is untrusted, so every entry is validated before anything is written:
// only regular files and directories below the root, bounded in number and size.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { type TarHeader, unpackTar } from "modern-tar";
import { readFileBounded } from "../../os/bounded-read.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";

export const TARBALL_LIMITS = {
  packedBytes: 16 * 1024 * 1024,
  unpackedBytes: 64 * 1024 * 1024,
  entries: 5_000,
  pathCharacters: 512,
} as const;

interface Entry {
  readonly path: string;
  /** Undefined for a directory. */
  readonly bytes: Uint8Array | undefined;
}

/**
 * Unpacks into an empty directory. Throws PluginError `plugin-package`, and has then written nothing unless the disk
 * failed. With `content`, `file` is only a name for messages.
 */
export async function unpackTarball(file: string, directory: string, content?: Uint8Array): Promise<void> {
  const entries = await readTar(unzipped(file, content), file);
  try {
    for (const { path, bytes } of entries) {
      const target = join(directory, path);
      mkdirSync(bytes === undefined ? target : dirname(target), { recursive: true, mode: 0o700 });
      if (bytes !== undefined) writeFileSync(target, bytes, { mode: 0o600, flag: "wx" });
    }
  } catch (error) {
    throw refusal(file, `it cannot be unpacked to ${directory}: ${errorText(error)}`);
  }
}

function refusal(file: string, why: string): PluginError {
  return new PluginError("plugin-package", `The tarball ${file} is refused, nothing of it was used: ${why}.`);
}

function unzipped(file: string, content: Uint8Array | undefined): Buffer {
  try {
    return gunzipSync(content ?? readFileBounded(file, TARBALL_LIMITS.packedBytes), {
      maxOutputLength: TARBALL_LIMITS.unpackedBytes,
    });
  } catch (error) {
    const tooLarge = systemCode(error) === "ERR_BUFFER_TOO_LARGE";
    throw refusal(
      file,
      tooLarge
        ? `unpacked it has more than ${TARBALL_LIMITS.unpackedBytes} bytes`
        : `it cannot be read: ${errorText(error)}`,
    );
  }
}

/** Validates an archive, and returns its entries. Throws PluginError `plugin-package`. */
export async function readTar(tar: Buffer, file: string): Promise<readonly Entry[]> {
  let count = 0;
  const filter = (): boolean => ++count <= TARBALL_LIMITS.entries;
  const unpacked = await unpackTar(tar, { strict: true, filter }).catch((error: unknown) => {
    throw refusal(file, `it is damaged (${errorText(error)})`);
  });
  if (count > TARBALL_LIMITS.entries) throw refusal(file, `it has more than ${TARBALL_LIMITS.entries} entries`);
  const entries = new Map<string, Entry>();
  for (const { header, data = new Uint8Array() } of unpacked) {
    const entry = checkedEntry(header, data, file);
    if (entry.bytes !== undefined && entries.has(entry.path))
      throw refusal(file, `it has ${JSON.stringify(entry.path)} twice`);
    if (!entries.has(entry.path)) entries.set(entry.path, entry);
  }
  refuseFilesAsDirectories(entries, file);
  return [...entries.values()];
}

function checkedEntry({ name: path, type }: TarHeader, body: Uint8Array, file: string): Entry {
  const shown = JSON.stringify(path);
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  if (path.startsWith("/")) throw refusal(file, `the entry ${shown} has an absolute path`);
  if (parts.includes("..")) throw refusal(file, `the entry ${shown} leads out of its directory`);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is looked for.
  if (/[\\\x00-\x1f\x7f]/.test(path) || path.length > TARBALL_LIMITS.pathCharacters) {
    throw refusal(file, `the entry ${shown.slice(0, 80)} has an invalid name`);
  }
  if (type === "link" || type === "symlink") throw refusal(file, `the entry ${shown} is a link, which is not allowed`);
  if (type === "directory") return { path: parts.join("/"), bytes: undefined };
  if (type !== "file") throw refusal(file, `the entry ${shown} is neither a file nor a directory`);
  if (parts.length === 0) throw refusal(file, "an entry has no name");
  return { path: parts.join("/"), bytes: body };
}

/** Refuses an archive that has both a file `a` and an entry `a/b`. */
function refuseFilesAsDirectories(entries: ReadonlyMap<string, Entry>, file: string): void {
  for (const path of entries.keys()) {
    for (let at = path.lastIndexOf("/"); at > 0; at = path.lastIndexOf("/", at - 1)) {
      const above = entries.get(path.slice(0, at));
      if (above?.bytes !== undefined)
        throw refusal(file, `${JSON.stringify(above.path)} is a file and a directory in it`);
    }
  }
}
