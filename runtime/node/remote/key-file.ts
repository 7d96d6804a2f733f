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

export interface StagedKey {
  /** Replaces the key file atomically. */
  commit(): void;
  /** Does nothing after `commit`. */
  discard(): void;
}

/** Writes the key beside its file, so that a full disk shows before anything depends on the key. @throws SystoleError `key-unwritable` */
export function stageRemoteKey(path: string, key: Uint8Array): StagedKey {
  const staged = `${path}.new`;
  const discard = () => rmSync(staged, { force: true });
  discard();
  writeKeyFile(staged, key);

  const commit = (): void => {
    renameSync(staged, path);
    syncDirectory(dirname(path));
  };
  return { commit, discard };
}
