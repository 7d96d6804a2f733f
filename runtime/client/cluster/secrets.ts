// Sets, reads, lists and deletes the cluster's secrets.

import {
  isValidSecretName,
  MAX_SECRET_BYTES,
  secretRecords,
  secretReference,
} from "../../model/records/cluster-secrets.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Binder } from "../binding/binder.ts";
import type { Connection } from "../connection.ts";
import { usage } from "../errors.ts";
import { requireSame } from "../existing/compare.ts";
import { queryCib, type Session } from "../session.ts";

/** Long, because every member syncs a file to disk, and may be busy. */
const SECRET_TIMEOUT_MS = 60_000;

/**
 * Refuses an invalid name. The message does not repeat the name, because a mistaken `NAME=VALUE` would expose the
 * value.
 * @throws SystoleError `usage`
 */
export function checkSecretName(name: string): void {
  if (isValidSecretName(name)) return;
  throw usage(
    'The name of a secret has up to 200 letters, digits, "_", "." and "-", and does not begin with the last two.',
  );
}

function valueProblem(value: string): string | undefined {
  if (value === "") return "is empty";
  if (value.includes("\0")) return "contains a NUL byte, which cannot be passed to a program";
  return Buffer.byteLength(value) > MAX_SECRET_BYTES ? `has more than ${MAX_SECRET_BYTES} bytes` : undefined;
}

/**
 * Creates a secret or replaces its value. `confirmed` lists the nodes that have it on disk. The others fetch it when
 * they return.
 */
export async function setSecret(session: Session, name: string, value: string): Promise<ApiResult<"secret-set">> {
  checkSecretName(name);
  const problem = valueProblem(value);
  if (problem !== undefined) throw new SystoleError("bad-value", `The value ${problem}. Nothing was changed.`);

  return await session.call("secret-set", { who: session.who, name, value }, { timeoutMs: SECRET_TIMEOUT_MS });
}

/**
 * Reads the value of a secret. The cluster records an event with the reader's name.
 * @throws SystoleError `not-found`, `not-allowed`
 */
export async function getSecret(session: Session, name: string): Promise<string> {
  checkSecretName(name);
  const { value } = await session.call("secret-get", { who: session.who, name }, { timeoutMs: SECRET_TIMEOUT_MS });
  return value;
}

/**
 * For `ifMissing`: describes the secret if it exists with this value. Undefined if it is missing.
 * @throws SystoleError `exists`
 */
export async function existingSecret(session: Session, name: string, value: string) {
  if (!secretRecords((await queryCib(session)).cib).has(name)) return undefined;

  const matches = { value: (await getSecret(session, name)) === value };
  const summary = requireSame(`The secret ${name}`, matches, `To replace it: systole secret set ${name}`);
  return { name, reference: secretReference(name), summary };
}

/**
 * `force` deletes it although the configuration refers to it. `confirmed` lists the nodes that have erased the value.
 */
export async function deleteSecret(
  session: Session,
  name: string,
  { force = false }: { readonly force?: boolean } = {},
): Promise<ApiResult<"secret-delete">> {
  checkSecretName(name);
  return await session.call("secret-delete", { who: session.who, name, force }, { timeoutMs: SECRET_TIMEOUT_MS });
}

/** Lists the secrets, without their values. */
export function listSecrets(connection: Connection): Promise<ApiResult<"secret-list">> {
  return connection.call("secret-list", {}, { timeoutMs: SECRET_TIMEOUT_MS });
}

export const secretOperations = ({ bind, checked, text, force }: Binder) => ({
  list: bind(listSecrets),
  set: checked(setSecret, "set(name, value)", text, text),
  delete: checked(deleteSecret, "delete(name, options)", text, force),
});
