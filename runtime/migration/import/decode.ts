// Decodes the configuration file of another cluster manager.

import { TextDecoder } from "node:util";
import { readText, TextError } from "../../formats/text.ts";
import { invalidData } from "../../os/errors.ts";

/** Real files have a few kilobytes. */
const MAX_BYTES = 1024 * 1024;

/** Decodes any encoding. Old files have Latin-1 comments, but everything that matters is ASCII. */
export function decodeFile(bytes: Uint8Array, file: string): string {
  try {
    return readText(bytes, MAX_BYTES);
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    if (error.code !== "not-utf8") throw invalidData(error.code, `${file} ${error.message}`);
    const isText = bytes.every((byte) => byte >= 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d);
    if (isText) return new TextDecoder("windows-1252").decode(bytes);
    const explanation =
      'is not a text file. If it is the authkey of Corosync: Systole needs a key of its own ("systole key new FILE").';
    throw invalidData("import-unknown", `${file} ${explanation}`);
  }
}
