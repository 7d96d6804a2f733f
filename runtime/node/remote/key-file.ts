// The key file on a remote node's machine. It has the format of the cluster key's file.

import { renameSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "../../os/atomic-file.ts";
import { type KeyKind, readKeyFile, writeKeyFile } from "../config/key.ts";

const REMOTE_KEY: KeyKind = {
  noun: "remote node key",
  remedy: () => `Run "systole remote invite NAME" on a member, and then the command that it shows on this machine.`,
};

/** @throws SystoleError `key-unreadable`, `key-permissions`, `key-invalid` */
export function readRemoteKey(path: string): Uint8Array {
  return readKeyFile(path, REMOTE_KEY);
}

/** Creates or replaces the file, atomically and durably. @throws SystoleError `key-unwritable` */
export function writeRemoteKey(path: string, key: Uint8Array): void {
  const staged = `${path}.new`;
  rmSync(staged, { force: true });
  writeKeyFile(staged, key);

  renameSync(staged, path);
  syncDirectory(dirname(path));
}
