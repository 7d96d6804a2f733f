// The default paths in an imported node configuration, and its validation.

import { parseConfig } from "../../node/config/config.ts";
import { SystoleError } from "../../os/errors.ts";

/** The paths that the manual uses. */
export const KEY_FILE = "cluster.key";
export const STATE_DIRECTORY = "/var/lib/systole";
export const LOG_FILE = "/var/log/systole.log";

/** The error with which a node would refuse this configuration, if any. */
export function nodeFileProblem(text: string): string | undefined {
  try {
    parseConfig(text, "that would be written");
    return undefined;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const { fault } = error.data;
    if (typeof fault !== "string") return error.message;
    return `The result would be invalid: ${fault}. Correct the file that you import, or give each node's addresses: --address NAME=IP`;
  }
}

/** Turns any text into a valid name. */
export function asName(text: string): string {
  const name = text
    .replace(/[^A-Za-z0-9._-]+/g, "-")
    .slice(0, 64)
    .replace(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, "");
  return name === "" ? "cluster" : name;
}
