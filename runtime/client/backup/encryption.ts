// Encrypts the keys and secrets in a backup with a passphrase: scrypt, then AES-256-GCM. The rest of the backup is
// authenticated with them, so that nobody can pair them with a configuration or a plugin that would disclose them.

import { createCipheriv, createDecipheriv, randomBytes, scrypt } from "node:crypto";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { closed } from "../../model/values/schema.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { backupKeysSchema } from "../../protocol/control/backup.ts";
import type { Infer } from "../../services/wire/fields.ts";

const CIPHER = "aes-256-gcm";
const BYTES = { key: 32, salt: 16, nonce: 12, tag: 16 } as const;
/**
 * The base-2 logarithm of scrypt's N. At this cost scrypt takes 128 MiB. A backup file may specify at most twice that
 * memory.
 */
const COST = 17;
const MAX_MEMORY_BYTES = 300 * 1024 * 1024;

const hexadecimal = (bytes: number) => Type.String({ pattern: `^[0-9a-f]{${2 * bytes}}$` });

export const encryptedSchema = closed({
  cost: Type.Integer({ minimum: 1, maximum: COST + 1 }),
  salt: hexadecimal(BYTES.salt),
  nonce: hexadecimal(BYTES.nonce),
  tag: hexadecimal(BYTES.tag),
  /** In base64. */
  data: Type.String(),
});

type Encrypted = Infer<typeof encryptedSchema>;
export type BackupKeys = Infer<typeof backupKeysSchema>;

/** Another keyboard may compose the same characters differently, so the passphrase is normalized. */
function deriveKey(passphrase: string, salt: Buffer, cost: number): Promise<Buffer> {
  const options = { N: 2 ** cost, r: 8, p: 1, maxmem: MAX_MEMORY_BYTES };
  return new Promise((resolve, reject) =>
    scrypt(passphrase.normalize("NFKC"), salt, BYTES.key, options, (error, key) =>
      error ? reject(error) : resolve(key),
    ),
  );
}

/** `rest` is the unencrypted part of the backup, which is authenticated together with the keys. */
export async function encryptKeys(keys: BackupKeys, rest: object, passphrase: string, cost = COST): Promise<Encrypted> {
  const salt = randomBytes(BYTES.salt);
  const nonce = randomBytes(BYTES.nonce);
  const cipher = createCipheriv(CIPHER, await deriveKey(passphrase, salt, cost), nonce);
  cipher.setAAD(Buffer.from(JSON.stringify(rest)));

  const data = Buffer.concat([cipher.update(JSON.stringify(keys)), cipher.final()]).toString("base64");
  return {
    cost,
    salt: salt.toString("hex"),
    nonce: nonce.toString("hex"),
    tag: cipher.getAuthTag().toString("hex"),
    data,
  };
}

/** Undefined if the passphrase is wrong, or any part of the backup was modified. */
export async function decryptKeys(
  encrypted: Encrypted,
  rest: object,
  passphrase: string,
): Promise<BackupKeys | undefined> {
  const { cost, salt, nonce, tag, data } = encrypted;
  const key = await deriveKey(passphrase, Buffer.from(salt, "hex"), cost);
  const decipher = createDecipheriv(CIPHER, key, Buffer.from(nonce, "hex"));
  decipher.setAAD(Buffer.from(JSON.stringify(rest))).setAuthTag(Buffer.from(tag, "hex"));

  try {
    const keys = tryParseJson(Buffer.concat([decipher.update(data, "base64"), decipher.final()]).toString());
    return Compile(backupKeysSchema).Check(keys) ? keys : undefined;
  } catch {
    return undefined;
  }
}
