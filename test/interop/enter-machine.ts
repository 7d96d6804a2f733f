// Runs test programs inside a lab machine, which is a set of namespaces.

import { readFileSync } from "node:fs";

/**
 * Command prefix that joins a machine's network and shared memory, but stays visible to the other nodes' fence devices, which kill the processes that they
 * can see. `pidFile` names the machine's init process.
 */
export function enterMachine(pidFile: string): readonly string[] {
  const pid = readFileSync(pidFile, "utf8").trim();
  const inside = ["nsenter", "--target", pid, "--mount", "--net", "--ipc", "--wd=/", "--"];
  return [...inside, "unshare", "--mount", "sh", "-c", 'mount -t proc proc /proc && exec "$0" "$@"'];
}
