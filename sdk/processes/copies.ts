// Finds, adopts and stops copies of a daemon that the instance has not started.

import type { Daemon, DaemonStop, Placement } from "../context.ts";
import type { CopyOptions, DaemonCopy, ListenAddress, ProcessIdentity } from "./types.ts";

/**
 * Lists the processes that run this command or listen on one of the addresses, oldest first. The command needs
 * `permissions.daemon`, and each address `net` or `unix`. It scans all processes, so avoid it while the daemon runs.
 * With an empty `program`, it lists only the listeners, also those at `options.listener`.
 */
export async function findCopies(
  { daemon }: { readonly daemon: Daemon },
  program: string,
  args: readonly string[],
  addresses: readonly ListenAddress[] = [],
  options: CopyOptions = {},
): Promise<readonly DaemonCopy[]> {
  return await daemon.findCopies(program, args, addresses, options);
}

/**
 * Whether the process is a proven copy, which `stopCopy` accepts: Systole did not start it, and its command or files
 * show the same service. An occupied address alone does not tell what a process is.
 */
export function isStoppableCopy({ startedBy, match }: DaemonCopy): boolean {
  return startedBy === "other" && (match === "command" || match === "program");
}

/**
 * For a monitor that finds no daemon of its own: makes a process that was started by hand in maintenance the instance's
 * daemon, without a restart. The call must have found it, as a stoppable copy or with `inspectProcess`. Resolves with
 * false if no maintenance has come before, another copy runs beside it, or the node could not stop it.
 */
export async function adoptCopy(
  { daemon, placement }: { readonly daemon: Daemon; readonly placement?: Placement | undefined },
  identity: ProcessIdentity,
): Promise<boolean> {
  const isHandedBack = placement?.wasUnmanaged === true && !placement.isExcluded;
  return isHandedBack && (await daemon.adoptCopy?.(identity)) === true;
}

/** Terminates a stoppable copy that this call has found, and then its descendants. Resolves when all are gone. */
export async function stopCopy(
  { daemon }: { readonly daemon: Daemon },
  identity: ProcessIdentity,
  options: Omit<DaemonStop, "to"> = {},
): Promise<void> {
  await daemon.stopCopy(identity, options);
}
