// The cluster key of a migration. Each node derives it from Corosync's key, so it never travels.
//
// Whoever has Corosync's key controls the cluster already.

import { hkdfSync } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readKeyFile } from "../../../node/config/key.ts";
import { refused } from "../../../os/errors.ts";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";

export const KEY_FILE = join(DEFAULT_DIRECTORY, "cluster.key");

const AUTHKEY = "/etc/corosync/authkey";
const KEY_BYTES = 32;
/** Corosync refuses a shorter key. */
const MIN_AUTHKEY_BYTES = 128;

/**
 * The cluster key: the key file that the operator has put in place, or else a key derived from Corosync's.
 * @throws SystoleError `migration-blocked` if there is neither
 */
export function clusterKey(corosyncConf: string): Uint8Array {
  if (existsSync(KEY_FILE)) return readKeyFile(KEY_FILE);

  const file = /^\s*keyfile\s*:\s*(\S+)/m.exec(corosyncConf)?.[1] ?? AUTHKEY;
  const authkey = existsSync(file) ? readFileSync(file) : undefined;
  if (authkey !== undefined && authkey.length >= MIN_AUTHKEY_BYTES)
    return new Uint8Array(hkdfSync("sha256", authkey, "", "systole cluster key", KEY_BYTES));

  const text = `Nothing was changed: Corosync has no key in ${file}, from which the cluster key is derived. Run "systole key new ${KEY_FILE}" on one node, and copy that file to the others.`;
  throw refused("migration-blocked", text);
}
