// Reads a secret from a file, standard input or a hidden prompt. It is never taken from the command line, where other
// users could see it.

import { isUtf8 } from "node:buffer";
import { MAX_SECRET_BYTES } from "../../../model/records/cluster-secrets.ts";
import { readFileBounded } from "../../../os/bounded-read.ts";
import { errorText, refused, SystoleError } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";

export function readSecretInput(
  io: CliIo,
  file: string | undefined,
  label: string,
  { isNew = false } = {},
): Promise<string> {
  const source = file ?? "-";
  return source === "-" && io.inIsTerminal ? promptValue(io, label, isNew) : readValue(io, source);
}

/** Prompts without echo. A new value is asked for twice, because a typo would go unseen. */
async function promptValue(io: CliIo, label: string, isNew: boolean): Promise<string> {
  const value = await io.ask(`${label}: `, { isHidden: true });
  const repeated = value === undefined || !isNew ? value : await io.ask("Repeat it: ", { isHidden: true });

  if (value === undefined || repeated === undefined) throw refused("not-confirmed", "Cancelled. Nothing was changed.");
  if (value !== repeated) throw refused("not-confirmed", "The two values differ. Nothing was changed.");
  return value;
}

/** Strips one trailing line break, as `secret:file:` does. */
async function readValue(io: CliIo, file: string): Promise<string> {
  const source = file === "-" ? "Standard input" : file;
  const maxBytes = MAX_SECRET_BYTES + "\r\n".length;

  let bytes: Uint8Array;
  try {
    bytes = file === "-" ? await io.readStdin(maxBytes) : readFileBounded(file, maxBytes);
  } catch (error) {
    throw new SystoleError("file-unreadable", `${source} cannot be read (${errorText(error)}). Nothing was changed.`);
  }

  if (!isUtf8(bytes))
    throw new SystoleError(
      "not-utf8",
      `${source} is not text in UTF-8. Convert text in another encoding with iconv, and encode binary data with base64. Nothing was changed.`,
    );
  return new TextDecoder().decode(bytes).replace(/\r?\n$/, "");
}
