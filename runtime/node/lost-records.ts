// Restores start records that have vanished from the state directory of a member or a remote node. Their copies are in
// the boot memory: a directory in a memory file system, which lasts until the machine reboots.

import type { Log } from "../os/log.ts";
import { BootMemory, bootDirectory } from "../plugin-host/mod.ts";
import type { NodeConfig } from "./config/config.ts";

/** Call before anything reads the records. Returns the memory that keeps their copies. */
export function restoreRecords(
  config: Pick<NodeConfig, "cluster" | "socket" | "stateDirectory">,
  node: string,
  log: Log,
): BootMemory {
  const memory = new BootMemory(bootDirectory(config, node));
  for (const resource of memory.restore(config.stateDirectory)) {
    const text = `The start record of ${resource} was missing in ${config.stateDirectory}. It was restored from memory, because the service may still run.`;
    log.write("warn", text, { code: "record-restored", resource });
  }
  return memory;
}
