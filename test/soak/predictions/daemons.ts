// Starts the programs that run beside the nodes.

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import type { Cluster, Place } from "../../lab/cluster.ts";
import type { Command } from "../../lab/command.ts";
import { POWER_MARKER } from "../../lab/machine.ts";
import type { Scope } from "../../scope.ts";

export type Daemon = ChildProcessByStdio<Writable, Readable, null>;

/** It ends with the scope, or when its machine loses power. */
export function startDaemon(scope: Scope, cluster: Cluster, place: Place, command: Command): Daemon {
  const [program = "", ...words] = [...cluster.enter(place), ...command];
  const env = { ...process.env, ...(place !== "client" && { [POWER_MARKER]: place.directory }) };
  const daemon = spawn(program, words, { env, stdio: ["pipe", "pipe", "inherit"] });
  scope.after(() => daemon.kill("SIGKILL"));
  return daemon;
}

export async function killDaemon(daemon: Daemon): Promise<void> {
  daemon.kill("SIGKILL");
  await once(daemon, "exit");
}
