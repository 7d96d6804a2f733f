// Input and output of `systole secret`.

import {
  checkSecretName,
  deleteSecret,
  existingSecret,
  listSecrets,
  setSecret,
} from "../../../client/cluster/secrets.ts";
import type { IfMissing } from "../../../client/existing/compare.ts";
import { secretReference } from "../../../model/records/cluster-secrets.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { hasCode, refused } from "../../../os/errors.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import type { CliIo } from "../../io.ts";
import { printResult, printUnchanged, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";
import { readSecretInput } from "./input.ts";

export interface SetFlags extends SessionOptions, IfMissing {
  readonly file?: string;
}

export interface DeleteFlags extends SessionOptions {
  readonly force?: true;
}

export async function runSet(io: CliIo, options: SetFlags, name: string): Promise<void> {
  checkSecretName(name);
  const value = await readSecretInput(io, options.file, `Value of ${name}`, { isNew: true });
  const lookup = { ...options, awaitsIdle: false };
  const found = options.ifMissing && (await withClient(io, lookup, (session) => existingSecret(session, name, value)));
  if (found) return printUnchanged(io, options, found);

  const result = await withClient(io, options, (session) => setSecret(session, name, value));
  const { confirmed, unconfirmed } = result;
  const reference = secretReference(name);
  const lines = [
    ...(confirmed.length === 0 ? [] : [`Stored on ${confirmed.join(", ")}.`]),
    ...(unconfirmed.length === 0 ? [] : [`Not confirmed by ${unconfirmed.join(", ")}. A node fetches it on return.`]),
  ];
  printResult(
    io,
    options,
    { changed: true, name, reference, ...result },
    `${name} is set. Refer to it as ${reference}`,
    lines,
  );
}

export async function runDelete(io: CliIo, options: DeleteFlags, name: string): Promise<void> {
  const result = await withClient(io, options, (session) => deleteSecret(session, name, options)).catch(
    (error: unknown) => {
      throw hasCode(error, "needed") ? refused("needed", error.message.replace(/\.$/, ", or add --force.")) : error;
    },
  );

  const { unconfirmed } = result;
  const pending = `Not yet erased on ${unconfirmed.join(", ")}. A node erases it when it is online and runs nothing that was started with it.`;
  printResult(io, options, { name, ...result }, `${name} is deleted.`, unconfirmed.length === 0 ? [] : [pending]);
}

function formatNodes({ missingOn, unknownOn }: ApiResult<"secret-list">["secrets"][number]): string {
  const parts = [
    ...(missingOn.length === 0 ? [] : [`missing on ${missingOn.join(", ")}`]),
    ...(unknownOn.length === 0 ? [] : [`no response from ${unknownOn.join(", ")}`]),
  ];
  return parts.join("; ") || "on all nodes";
}

export async function runList(io: CliIo, options: SessionOptions): Promise<void> {
  const result = await withClient(io, options, listSecrets);

  const rows = result.secrets.map((secret) => {
    const { name, changedEpochMs, usedBy } = secret;
    const changed = changedEpochMs === undefined ? "not set" : formatInstant(Math.floor(changedEpochMs / 1000));
    const users = usedBy.length === 0 ? "unused" : `used by ${usedBy.join(", ")}`;
    return [name, changed, formatNodes(secret), users];
  });
  const text = formatTable(io, rows) || 'No secrets. Add one: "systole secret set NAME".';
  printResult(
    io,
    options,
    result,
    text,
    result.hasQuorum ? [] : ["This node has no quorum: the list may be outdated."],
  );
}
