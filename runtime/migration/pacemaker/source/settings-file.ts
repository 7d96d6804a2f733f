// Reads a configuration file of Corosync or sbd.

import { readFileBounded } from "../../../os/bounded-read.ts";
import { errorText, refused } from "../../../os/errors.ts";
import { decodeFile } from "../../import/decode.ts";

const MAX_BYTES = 1024 * 1024;

function readBytes(path: string): Uint8Array {
  try {
    return readFileBounded(path, MAX_BYTES);
  } catch (error) {
    const text = `${path} cannot be read (${errorText(error)}). Run this as root, on a node of the Pacemaker cluster.`;
    throw refused("file-unreadable", text);
  }
}

export function readSettingsFile(path: string): string {
  return decodeFile(readBytes(path), path);
}
