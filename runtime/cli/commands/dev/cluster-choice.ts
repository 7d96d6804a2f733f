// Chooses the cluster of `systole dev`: the cluster of an existing node, or a temporary ("throwaway") cluster of one
// node. If the machine has a node that is stopped or denies access, the command fails instead of falling back.

import { lstatSync } from "node:fs";
import { join } from "node:path";
import { bundlePlugin } from "../../../client/plugins/bundle.ts";
import { hasCode, SystoleError, systemCode } from "../../../os/errors.ts";
import { readExitReason } from "../../../os/exit-reason.ts";
import { DEFAULT_DIRECTORY, DEFAULT_SOCKET } from "../../../os/paths.ts";
import type { CliIo } from "../../io.ts";
import { socketPath } from "../../session.ts";
import { type DevFlags, develop } from "./handlers.ts";
import { withThrowawayCluster } from "./throwaway.ts";

/** False only if the path certainly does not exist. A path that cannot be examined counts as existing. */
function mayExist(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch (error) {
    return systemCode(error) !== "ENOENT";
  }
}

/** Whether the user has named a node, or this machine has one, running or not. */
function hasNode(io: CliIo, { socket }: DevFlags): boolean {
  if (socket !== undefined || io.env["SYSTOLE_SOCKET"]) return true;
  const traces = [DEFAULT_SOCKET, join(DEFAULT_DIRECTORY, "node.json")];
  return traces.some(mayExist) || readExitReason(DEFAULT_SOCKET) !== undefined;
}

async function developOnNode(io: CliIo, flags: DevFlags, spec: string): Promise<void> {
  if (!flags.json) io.err(`Using the cluster of the node at ${socketPath(io, flags)}.\n`);
  try {
    await develop(io, flags, spec);
  } catch (error) {
    if (flags.fullTrust || !hasCode(error, "not-running", "socket-permission")) throw error;
    throw new SystoleError(error.code, `${error.message} To work without that node, use --throwaway.`);
  }
}

/** Runs until Ctrl-C. */
export async function developInCluster(io: CliIo, flags: DevFlags, spec: string): Promise<void> {
  // Only the configuration of a node can grant full trust.
  if (!flags.throwaway && (flags.fullTrust || hasNode(io, flags))) return await developOnNode(io, flags, spec);

  // A plugin that does not compile needs no cluster.
  await bundlePlugin(spec);
  const stop = io.interrupted();
  io.err(`${flags.throwaway ? "" : "This machine has no node. "}Starting a throwaway cluster of one node.\n`);

  await withThrowawayCluster(io, async (socket) => {
    if (stop.aborted) return;
    io.out(
      "Its resources really run on this machine. When this command ends, they are stopped and the cluster is removed.\n",
    );
    io.out(`To create one, in another terminal:\n  export SYSTOLE_SOCKET=${socket}\n`);
    await develop(io, { ...flags, socket, throwaway: true }, spec);
  });
}
