// Reads the drop-in plugins of the connected node: files that it offers to the cluster for approval.

import { given } from "../../kernel/objects.ts";
import type { DropIn } from "../../model/status/schema.ts";
import { refused } from "../../os/errors.ts";
import type { Connection } from "../connection.ts";
import type { SignedBundle } from "./bundle.ts";

/** Long, because the node bundles new drop-ins before it responds. */
const LIST_TIMEOUT_MS = 300_000;

export async function listDropIns(connection: Connection): Promise<readonly DropIn[]> {
  return (await connection.call("plugin-drop-ins", {}, { timeoutMs: LIST_TIMEOUT_MS })).dropIns;
}

/** A refused drop-in has no plugin name, so it is matched by its file name. */
export async function findDropIn(
  connection: Connection,
  name: string,
  kind: string | undefined,
): Promise<DropIn | undefined> {
  const all = await listDropIns(connection);
  const named = all.filter((dropIn) => dropIn.name === name && (kind === undefined || dropIn.kind === kind));
  if (new Set(named.map((dropIn) => dropIn.kind)).size > 1)
    throw refused("ambiguous", `There are several drop-ins "${name}". Choose one with --kind.`);
  const found = named.find(({ state }) => state === "refused") ?? named[0];
  if (found !== undefined) return found;

  // A drop-in that matches only by its file name is returned if it has no plugin name. If it has this name, it is of
  // another kind. If it has another name, the user is told which.
  const byFile = all.find(({ file }) => nameOfFile(file) === name);
  if (byFile?.name === undefined) return byFile;
  if (byFile.name === name) return undefined;
  throw refused("not-found", `${byFile.file} defines the plugin "${byFile.name}". Use that name instead of "${name}".`);
}

export function nameOfDropIn({ name, file }: DropIn): string {
  return name ?? nameOfFile(file);
}

function nameOfFile(file: string): string {
  return file.replace(/^.*\//, "").replace(/\.([cm]?[jt]s|tgz|tar\.gz)$/, "");
}

/** Downloads the bundle that the node built from the drop-in, with its signatures. */
export async function fetchDropIn(connection: Connection, { file, state, text }: DropIn): Promise<SignedBundle> {
  if (state === "refused") throw refused("plugin-invalid", text);
  const { source, version, signatures, ...found } = await connection.call(
    "plugin-drop-in",
    { file },
    { timeoutMs: LIST_TIMEOUT_MS },
  );
  const bytes = Uint8Array.from(Buffer.from(found.bytes, "base64"));
  const { digestOf } = await import("../../plugin-host/bundling.ts");
  return { bundle: { bytes, sha512: digestOf(bytes), source, ...given({ version }) }, signatures };
}
