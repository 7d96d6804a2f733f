// The reboot of a machine, and its loss with its disk.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { loadConfig } from "../../runtime/node/config/config.ts";
import { bootDirectory } from "../../runtime/plugin-host/calls/boot-memory.ts";
import type { ClusterNode } from "./machine.ts";

/** For a node that is off, and whose plugins keep no state. The lab cannot change the boot id, which ends the records. */
export function forgetBoot({ configPath, name }: ClusterNode): void {
  const config = loadConfig(configPath);
  for (const directory of [join(config.stateDirectory, "plugins", "state"), bootDirectory(config, name)])
    rmSync(directory, { recursive: true, force: true });
}

/** For a node that is off. The lab's power cut leaves /run alone, so the node would restore its start records. */
export function eraseMachine({ configPath, name }: ClusterNode): void {
  const config = loadConfig(configPath);
  rmSync(config.stateDirectory, { recursive: true });
  rmSync(bootDirectory(config, name), { recursive: true, force: true });
}
