// Supports the secrets of Pacemaker's `cibsecret`, each of which belongs to one parameter of one resource: maps them to
// names among the cluster's secrets, and reads and writes Pacemaker's files.

import { createHash } from "node:crypto";
import { mkdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { isValidSecretName, secretReference } from "../model/records/cluster-secrets.ts";
import { writeFileAtomic } from "../os/atomic-file.ts";
import { errorText, SystoleError } from "../os/errors.ts";
import { md5Hex } from "../os/md5.ts";
import { PACEMAKER_SECRETS_DIRECTORY, readPacemakerFile } from "../plugin-host/manifests.ts";

const MAX_READABLE_CHARACTERS = 150;
const HASH_DIGITS = 16;
/** Pacemaker cuts a longer value. */
const MAX_VALUE_BYTES = 254;

/** `resource` is the id of a primitive, without an instance number. */
export interface SecretParameter {
  readonly resource: string;
  readonly parameter: string;
}

/** `RESOURCE.PARAMETER`. Where that is invalid or ambiguous, the name has no dot and ends with a hash. */
export function pacemakerSecretName({ resource, parameter }: SecretParameter): string {
  const plain = `${resource}.${parameter}`;
  if (isValidSecretName(plain) && !parameter.includes(".")) return plain;

  const readable = plain.replace(/\W/g, "_").slice(0, MAX_READABLE_CHARACTERS);
  const hash = createHash("sha256").update(`${resource}\0${parameter}`).digest("hex");
  return `${readable}-${hash.slice(0, HASH_DIGITS)}`;
}

/** The parameter's value in Systole's CIB, where Pacemaker's has `lrm://`. */
export function pacemakerSecretReference(secret: SecretParameter): string {
  return secretReference(pacemakerSecretName(secret));
}

/**
 * Reads Pacemaker's file as a node does for `lrm://`. A missing file or a wrong MD5 sum gives a `problem`, which never
 * quotes the value.
 */
export async function readPacemakerSecret(
  secret: SecretParameter,
  directory = PACEMAKER_SECRETS_DIRECTORY,
): Promise<{ readonly secret: string } | { readonly problem: string }> {
  return await readPacemakerFile(pathOf(secret, directory));
}

/** Why Pacemaker would not read this value back unchanged from its file, if so. Never quotes the value. */
export function pacemakerSecretFault(value: string): string | undefined {
  if (value === "") return "it is empty";
  if (/[\n\0]/.test(value)) return "it has a line break or a null character";
  if (/[ \t\v\f\r]$/.test(value)) return "it ends in white space";
  return Buffer.byteLength(value) > MAX_VALUE_BYTES ? `it has more than ${MAX_VALUE_BYTES} bytes` : undefined;
}

/**
 * Writes the value and its MD5 sum on this machine, as Pacemaker's `cibsecret` does. @throws SystoleError `bad-value`,
 * `file-unwritable`
 */
export async function writePacemakerSecret(
  secret: SecretParameter,
  value: string,
  directory = PACEMAKER_SECRETS_DIRECTORY,
): Promise<void> {
  const path = pathOf(secret, directory);
  const fault = pacemakerSecretFault(value);
  if (fault !== undefined) throw new SystoleError("bad-value", `${path} cannot hold the secret: ${fault}.`);

  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    writeFileAtomic(path, `${value}\n`, { mode: 0o600, durable: true });
    writeFileAtomic(`${path}.sign`, `${md5Hex(value)}\n`, { mode: 0o600, durable: true });
  } catch (error) {
    throw new SystoleError("file-unwritable", `${path} cannot be written: ${errorText(error)}`);
  }
}

/** A parameter's name is any text, and must not lead out of the directory. */
function pathOf({ resource, parameter }: SecretParameter, directory: string): string {
  const unfit = [resource, parameter].find((name) => name !== basename(name) || /^\.{0,2}$/.test(name));
  if (unfit === undefined) return join(directory, resource, parameter);
  throw new SystoleError("bad-value", `Pacemaker cannot keep a secret under the name ${JSON.stringify(unfit)}.`);
}
