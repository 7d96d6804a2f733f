// Finds what the names in a resource stand for on this node: the ids of its user, of its images, and of the file system
// on its device.
//
// Source: blkid(8).

import { given } from "../../kernel/objects.ts";
import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import type { FilesRequest, NamedIdentity } from "../../model/records/preflight/survey.ts";
import { unlessAborted } from "../../os/deadline.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { deviceNumber, devicePath } from "../../os/files/storage.ts";
import { runTool } from "../../os/programs/run.ts";
import { followLinks } from "../capabilities/files/links.ts";
import { userOf } from "./access.ts";

/** The timeout of blkid, well within the time that a command waits for a survey. */
const PROBE_TIMEOUT_MS = 3_000;
/** The exit code of blkid for a device without a signature, and for one that it cannot read. */
const NOTHING_FOUND = 2;
const SECTOR_BYTES = 4_096;
const DRBD_MAJOR = "147:";

export interface IdentitySources {
  readonly user: string | undefined;
  /** The paths that the service's parameters and settings mention. */
  readonly mentioned: readonly string[];
  readonly images: Readonly<Record<string, string>> | undefined;
  readonly device: string | undefined;
}

async function userIdentities(name: string, mountPoints: readonly string[], signal: AbortSignal) {
  if (name === "root" || /^\d+$/.test(name)) return [];

  const user = await unlessAborted(userOf(name), signal).catch(() => undefined);
  const identity: NamedIdentity = { kind: "user", name, ...(mountPoints.length > 0 && { mountPoints }) };
  if (user === undefined) return [identity];
  return [{ ...identity, id: `${user.uid}` }, { kind: "group", name, id: `${user.group.id}` } as const];
}

/**
 * The UUID of the file system on a device: empty if a readable device has none, and undefined if that is not known. It
 * probes the device, because udev knows only of this node's writes.
 */
async function fileSystemId(path: string, signal: AbortSignal): Promise<string | undefined> {
  const options = { allowFailure: true, timeoutMs: PROBE_TIMEOUT_MS };
  const { code, stdout } = await runTool(["blkid", "-p", "-s", "UUID", "-o", "value", path], options, { signal });
  if (code !== NOTHING_FOUND) return (code === 0 && stdout.trim()) || undefined;

  await fileCall("readRange", path, 0, SECTOR_BYTES);
  return "";
}

/**
 * The id of a device. A directory has none, and DRBD is skipped: an open device would obstruct a promotion, and DRBD
 * pairs its disks itself.
 */
async function deviceIdentities(name: string, { mountPoints, ignored }: FilesRequest, signal: AbortSignal) {
  const path = await followLinks(name);
  if (isAnyWithin([name, path], [...mountPoints, ...ignored])) return [];

  const type = (await fileCall("describe", path).catch(() => undefined))?.type;
  if (type === "directory" || path.startsWith("/dev/drbd") || (await deviceNumber(path))?.startsWith(DRBD_MAJOR))
    return [];
  return [{ id: type === "file" || type === "block-device" ? await fileSystemId(path, signal) : undefined }];
}

/** Finds the ids of a resource's user, images and device. Never rejects: what is unknown by the deadline has no id. */
export async function surveyIdentities(
  { user, mentioned, images = {}, device = "" }: IdentitySources,
  request: FilesRequest,
  digest: (id: string) => string,
  signal: AbortSignal,
): Promise<NamedIdentity[]> {
  const used = request.mountPoints.filter((mountPoint) => isAnyWithin(mentioned, [mountPoint]));
  const identities: NamedIdentity[] = user === undefined ? [] : await userIdentities(user, used, signal);
  for (const [name, id] of Object.entries(images)) identities.push({ kind: "image", name, id: digest(id) });

  const name = devicePath(device);
  if (name === undefined) return identities;

  const found = await unlessAborted(deviceIdentities(name, request, signal), signal).catch(() => [{ id: undefined }]);
  return [
    ...identities,
    ...found.map(({ id }) => ({ kind: "device", name, ...given({ id: id && digest(id) }) }) as const),
  ];
}
