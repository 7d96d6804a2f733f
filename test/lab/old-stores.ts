// Stores that release 0.1.0 (5ee2072) has written, for tests of what an upgrade makes of them. Each belongs to a
// stopped cluster "lab" without resources and without a roster, and has one change, with the reason `OLD_REASON`.
// They stand for stored data of users, so never edit them.

import { chmodSync, cpSync } from "node:fs";
import { join } from "node:path";
import type { ClusterNode } from "./machine.ts";

export const OLD_REASON = "Stored by 0.1.0";

/** `enable-acl` has one node and `shutdown-lock` two, with that property set to true. `no-roster` has three. */
type OldStore = "enable-acl" | "shutdown-lock" | "no-roster";

/** Gives each node the stored state of its name, before its first start. */
export function installOldStore(store: OldStore, ...nodes: readonly ClusterNode[]): void {
  for (const { name, directory } of nodes) {
    const state = join(directory, "state");
    cpSync(join(import.meta.dirname, "old-stores", store, name), state, { recursive: true });
    chmodSync(state, 0o700);
  }
}
