// Import rules for `--transport heartbeat`, where Systole nodes join a running Heartbeat cluster.

import { changed, stays, unsupported } from "./findings.ts";
import { type HeartbeatSettings, isOff, type Rule } from "./heartbeat-keys.ts";

/** The verdict for a directive that the transport reads from ha.cf itself. */
const READ = stays("Systole reads this from ha.cf.");
const UNSUPPORTED_MEDIUM = unsupported(
  "The nodes of Systole do not use this. They need another line that both can use.",
);

/** The rules that replace the usual ones when Heartbeat's protocol stays in use. */
export const KEPT: Readonly<Record<string, Rule>> = {
  node: changed('These are names in "nodes". Remove those that keep running Heartbeat: only nodes of Systole vote.'),
  ucast: READ,
  bcast: READ,
  mcast: READ,
  udpport: READ,
  ucast6: UNSUPPORTED_MEDIUM,
  mcast6: UNSUPPORTED_MEDIUM,
  serial: UNSUPPORTED_MEDIUM,
  autojoin: READ,
  compression: ([program = ""]) =>
    program === "bz2" ? unsupported('Write "compression zlib" into ha.cf on all machines.') : READ,
};

/** The last step in the report. */
export const AS_MEMBER =
  "Stop Heartbeat on the nodes of Systole, and leave it running on the others: docs/topics/backends.md has all steps.";

/** The gap of a file that leaves the services to Heartbeat itself. `manager` is the value of `crm` or `pacemaker`. */
export function missingManager(manager: string | undefined): readonly string[] {
  if (manager !== undefined && !isOff(manager)) return [];
  return [
    'The file has no "pacemaker respawn", so Heartbeat runs the services of haresources itself. It then stops them whenever another node returns from a network failure, even one that runs nothing. Leave out --transport, and move both machines: docs/topics/migrate.md.',
  ];
}

/**
 * The gap if a network lacks addresses. With this transport each network in ha.cf is a link, so none may be omitted.
 */
export function missingLinks({ droppedLinks }: HeartbeatSettings): readonly string[] {
  if (droppedLinks === 0) return [];
  return ["Each network in the file needs an address of each node. Give them in the same order: --address NAME=IP,IP"];
}
