// Decodes the configuration file of another cluster manager.

import { readText, TextError } from "../../formats/text.ts";
import { invalidData } from "../../os/errors.ts";

/** Real files have a few kilobytes. */
const MAX_BYTES = 1024 * 1024;

export function decodeFile(bytes: Uint8Array, file: string): string {
  try {
    return readText(bytes, MAX_BYTES);
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    const hint = ' If it is the authkey of Corosync: Systole needs a key of its own ("systole key new FILE").';
    throw invalidData(error.code, `${file} ${error.message}${error.code === "not-utf8" ? hint : ""}`);
  }
}
