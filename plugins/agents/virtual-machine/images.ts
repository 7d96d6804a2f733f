// Follows the links between disk images with qemu-img. Source: qemu-img(1).

import { matchesSchema, parseJson, systemCalls, Type } from "systole/sdk";
import { statusOf } from "../shared/file-queries.ts";
import type { Disk } from "./disks.ts";
import type { Ctx } from "./manifest.ts";
import { attribute, elements } from "./xml.ts";

const Overlay = Type.Object({ "full-backing-filename": Type.String() });

function backingFiles(info: string): string[] {
  const images = [parseJson(info)].flat();
  return images.flatMap((image) => (matchesSchema(Overlay, image) ? image["full-backing-filename"] : []));
}

/** The declared format of a disk. It is never probed, because a guest can write any header to a raw disk. */
const formatOf = ({ element }: Disk): string => attribute(element, "driver", "type") ?? "raw";

export async function backingChain({ run }: Ctx, disk: Disk): Promise<string[]> {
  if (formatOf(disk) === "raw" || !disk.source.startsWith("/")) return [];

  const args = ["info", "--output=json", "--force-share", "--backing-chain", "-f", formatOf(disk), disk.source];
  return backingFiles((await run("qemu-img", args)).stdout);
}

export async function exists(ctx: Ctx, path: string): Promise<boolean> {
  return (await statusOf(systemCalls(ctx), path)) !== undefined;
}

/** The first absent file or device of a required disk, or of its listed backing chain. */
export async function findAbsentImage(ctx: Ctx, xml: string): Promise<string | undefined> {
  const required = elements(xml, "disk").filter((disk) => !disk.includes("startupPolicy"));
  for (const source of elements(required.join(""), "source")) {
    const path = attribute(source, "source", "file|dev");
    if (path !== undefined && !(await exists(ctx, path))) return path;
  }
  return undefined;
}

/**
 * A newer image in the disk's directory that is based on the disk, directly or not, and differs from it. It may be a
 * snapshot, but also a clone or a backup's scratch file.
 */
export async function findOverlay({ run }: Ctx, disk: Disk): Promise<string | undefined> {
  const { source } = disk;
  if (!source.startsWith("/") || source.startsWith("/dev/")) return undefined;

  const search = ["-H", source.replace(/[^/]*$/, ""), "-maxdepth", "1", "-type", "f", "-newer", source, "-print0"];
  const overlays = new Map<string, string[]>();
  for (const path of (await run("find", search)).stdout.split("\0")) {
    if (path === "") continue;

    // This fails for the images of running guests, which are locked.
    const info = await run("qemu-img", ["info", "--output=json", "-f", "qcow2", path], { allowFailure: true });
    if (info.code !== 0 || info.stdout.includes('"data-file"')) continue;
    for (const base of backingFiles(info.stdout)) overlays.set(base, [...(overlays.get(base) ?? []), path]);
  }

  // The iteration includes what it adds.
  const descendants = new Set(overlays.get(source));
  for (const path of descendants) for (const overlay of overlays.get(path) ?? []) descendants.add(overlay);

  for (const path of [...descendants].reverse()) {
    // A committed overlay has the same content.
    const args = ["compare", "-q", "-f", "qcow2", "-F", formatOf(disk), path, source];
    const result = await run("qemu-img", args, { allowFailure: true }).catch(() => undefined);
    if (result?.code !== 0) return path;
  }
  return undefined;
}
