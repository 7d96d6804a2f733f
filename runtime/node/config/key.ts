// The cluster key: 256 random bits in a file that only its owner may read, identical on every node.

import { createHash, randomBytes } from "node:crypto";
import { closeSync, existsSync, fstatSync, openSync, rmSync, writeFileSync } from "node:fs";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../os/bounded-read.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";

const KEY_BYTES = 32;

/** A key file holds hexadecimal digits and a newline, as `openssl rand -hex 32` prints them. */
const KEY_TEXT = /^[0-9a-f]{64}$/i;

const GROUP_AND_OTHERS = 0o077;

/** How messages name a key, and what they advise. */
export interface KeyKind {
  readonly noun: string;
  /** A sentence for a file that is missing or holds no key. */
  remedy(path: string): string;
}

const CLUSTER_KEY: KeyKind = {
  noun: "cluster key",
  remedy: (path) => `Make one with "systole key new ${path}", or copy it from another node.`,
};

/**
 * Writes a new key to `path`, which must not exist. Returns the fingerprint, by which operators compare key files.
 * @throws SystoleError `key-exists`, `key-unwritable`.
 */
export function createKeyFile(path: string): { readonly fingerprint: string } {
  const key = newKey();
  writeKeyFile(path, key);
  return { fingerprint: keyFingerprint(key) };
}

export function newKey(): Uint8Array {
  return randomBytes(KEY_BYTES);
}

/**
 * `path` must not exist.
 * @throws SystoleError `key-exists`, `key-unwritable`.
 */
export function writeKeyFile(path: string, key: Uint8Array): void {
  try {
    writeFileSync(path, `${Buffer.from(key).toString("hex")}\n`, { flag: "wx", mode: 0o600, flush: true });
  } catch (error) {
    if (systemCode(error) === "EEXIST") {
      throw new SystoleError(
        "key-exists",
        `${path} exists already and was left as it is: a new key would lock out nodes that have the old one. Choose another name, or remove it first.`,
      );
    }
    // A partial file would block the next attempt.
    if (existsSync(path)) rmSync(path);
    const remedy =
      systemCode(error) === "ENOENT"
        ? "Create the directory first."
        : "Choose a directory that this user may write to.";
    throw new SystoleError(
      "key-unwritable",
      `No key was made: ${path} cannot be written (${errorText(error)}). ${remedy}`,
    );
  }
}

/** Twelve hexadecimal digits that identify a key without revealing it. */
export function keyFingerprint(key: Uint8Array): string {
  return createHash("sha256").update("systole key fingerprint\0").update(key).digest("hex").slice(0, 12);
}

/** @throws SystoleError `key-unreadable`, `key-permissions` (others may read it), `key-invalid`. */
export function readKeyFile(path: string, kind = CLUSTER_KEY): Uint8Array {
  const text = readPrivately(path, kind).trim();
  if (!KEY_TEXT.test(text)) {
    throw new SystoleError(
      "key-invalid",
      `${path} is not a ${kind.noun} (64 hexadecimal digits), so it cannot be used for encryption. ${kind.remedy(path)}`,
    );
  }
  return Buffer.from(text, "hex");
}

/** Checks the mode on the open descriptor, so that the file cannot be swapped in between. */
function readPrivately(path: string, kind: KeyKind): string {
  let file: number;
  try {
    file = openSync(path, "r");
  } catch (error) {
    const remedy =
      systemCode(error) === "ENOENT" ? kind.remedy(path) : `Make it readable for the user that runs the node.`;
    throw new SystoleError(
      "key-unreadable",
      `The ${kind.noun} ${path} cannot be read (${errorText(error)}). ${remedy}`,
    );
  }

  try {
    const { mode } = fstatSync(file);
    if ((mode & GROUP_AND_OTHERS) !== 0) {
      const shown = (mode & 0o777).toString(8).padStart(4, "0");
      throw new SystoleError(
        "key-permissions",
        `The ${kind.noun} ${path} may be read by others (mode ${shown}), who could then impersonate a node, so it is refused. Run "chmod 600 ${path}"; if others may have read it, make a new one.`,
      );
    }
    return readFileBounded(file, MAX_CREDENTIAL_BYTES).toString();
  } catch (error) {
    if (error instanceof SystoleError) throw error;
    throw new SystoleError("key-unreadable", `The ${kind.noun} ${path} cannot be read (${errorText(error)}).`);
  } finally {
    closeSync(file);
  }
}
