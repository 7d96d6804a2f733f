// Read-only health check of a mounted filesystem.

import { type ResourceReport, systemCalls } from "systole/sdk";
import { type Ctx, READ_ONLY_TYPES, SHARE_TYPES } from "./manifest.ts";
import { isOnDisk, type Mount, mountOf } from "./mounts.ts";
import { systemCodeOf } from "./status.ts";

/** The timeout for a file server: `ms`, but at most this `share` of the call's remaining time. */
const SERVER_TIMEOUT = { ms: 5_000, share: 0.25 };
/** Errors that only a remount fixes. Others, such as a share that refuses root, say nothing about health. */
const BROKEN: Readonly<Record<string, string>> = {
  EIO: "Input/output error",
  ENOTCONN: "Transport endpoint is not connected",
  ESTALE: "Stale file handle",
  EUCLEAN: "Structure needs cleaning",
};
const SILENCE_CODES = ["ETIMEDOUT", "EHOSTDOWN"];
const SEE_KERNEL_LOG = "See the kernel's messages (dmesg) for the error of the disk.";

/** Whether a server or a FUSE program provides the filesystem, so that an access may hang. */
export function hasServer({ type }: Mount): boolean {
  return SHARE_TYPES.includes(type) || /^fuse(\.|$)/.test(type);
}

/** The code of the error with which the call fails; empty if it succeeds. */
function failureOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "", systemCodeOf);
}

/** Asks the server of a share for its free space, because `statfs` is never cached. */
export async function probeServer(
  ctx: Ctx,
  { directory }: Mount,
): Promise<{ isSilent: boolean; error: string | undefined }> {
  const timeoutMs = Math.ceil(Math.max(100, Math.min(SERVER_TIMEOUT.ms, ctx.remainingMs() * SERVER_TIMEOUT.share)));
  const code = await failureOf(systemCalls(ctx).freeBytes(directory, { timeoutMs }));
  return { isSilent: SILENCE_CODES.includes(code), error: BROKEN[code] };
}

export type Health = "running" | ResourceReport | { readonly failed: string };

export async function healthOf(ctx: Ctx, mounts: readonly Mount[], mount: Mount): Promise<Health> {
  const name = `${mount.source} on ${mount.directory}`;
  // A mount on top is harmless only if it shows the same files.
  const visible = mountOf(mounts, mount.directory);
  if (
    visible !== undefined &&
    visible.id !== mount.id &&
    (visible.device !== mount.device || visible.root !== mount.root)
  )
    return { failed: `${name} is hidden by the mount of ${visible.source} on ${visible.directory}.` };
  if (mount.options.includes("shutdown")) return { failed: `${name} has shut down. ${SEE_KERNEL_LOG}` };

  const isForWriting = !ctx.params.options.split(",").includes("ro") && !READ_ONLY_TYPES.includes(mount.type);
  if (isForWriting && mount.options.some((option) => option === "ro" || option === "emergency_ro"))
    return { failed: `${name} is read-only. ${SEE_KERNEL_LOG}` };

  if (hasServer(mount)) {
    const { isSilent, error } = await probeServer(ctx, mount);
    // Not a failure: all nodes use the same server, and a hard mount resumes without loss when it returns.
    if (isSilent)
      return { state: "running", degraded: `The server of ${name} does not answer. Check it and the network.` };
    return error === undefined ? "running" : { failed: `${name} cannot be used: ${error}. Check its server.` };
  }

  if (!isOnDisk(mount)) return "running";
  // After a shutdown XFS still shows `rw` and answers `statfs`, but not `stat`.
  const error = BROKEN[await failureOf(systemCalls(ctx).status(mount.directory))];
  return error === undefined ? "running" : { failed: `${name} cannot be used: ${error}. ${SEE_KERNEL_LOG}` };
}
