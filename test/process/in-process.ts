// Runs commands against a real node in the test's process, because the program's start costs more than most commands.

import type { Cluster, ClusterNode, CommandResult } from "../lab/cluster.ts";
import { systole } from "../unit/cli/fake-node.ts";

/** They need only the control socket: neither the working directory nor the node's network. */
const SOCKET_ONLY =
  /^(status|events|incident|resource|standby|online|maintenance|attribute|property|defaults|constraint|tag|ticket|fence level|cib (query|history|show|undo))( |$)/;

/** As the program has in a pipe. */
const COLUMNS = 240;

/** Like `cluster.systole`, to which it leaves the commands that need a process. */
export function runCommand(cluster: Cluster, node: ClusterNode, ...args: readonly string[]): Promise<CommandResult> {
  if (!SOCKET_ONLY.test(args.join(" "))) return cluster.systole(node, ...args);

  return systole(args, { env: { SYSTOLE_SOCKET: node.socketPath }, columns: COLUMNS });
}
