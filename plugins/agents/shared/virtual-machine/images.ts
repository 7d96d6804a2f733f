// Follows the links between disk images with qemu-img. Source: qemu-img(1).

import { matchesSchema, parseJson, Type } from "systole/sdk";
import type { Disk } from "./disks.ts";
import type { Ctx } from "./manifest.ts";
import { attribute, encode, replaceElements } from "./xml.ts";

const Overlay = Type.Object({ "full-backing-filename": Type.String() });

function backingFiles(info: string): string[] {
  const images = [parseJson(info)].flat();
  return images.flatMap((image) => (matchesSchema(Overlay, image) ? image["full-backing-filename"] : []));
}

/** Never probed, because a guest can write any header to a raw disk. */
const formatOf = ({ element }: Disk): string => attribute(element, "driver", "type") ?? "raw";

export async function backingChain({ run }: Ctx, disk: Disk): Promise<string[]> {
  if (formatOf(disk) === "raw" || !disk.source.startsWith("/")) return [];

  const args = ["info", "--output=json", "--force-share", "--backing-chain", "-f", formatOf(disk), disk.source];
  return backingFiles((await run("qemu-img", args)).stdout);
}

/** An image in the disk's directory that has later writes to it: that of a snapshot which no node has seen. */
export async function findOverlay({ run }: Ctx, disk: Disk, ignored: readonly string[]): Promise<Disk | undefined> {
  const { source } = disk;
  if (!source.startsWith("/") || source.startsWith("/dev/")) return undefined;

  const search = ["-H", source.replace(/[^/]*$/, ""), "-maxdepth", "1", "-type", "f", "-newer", source, "-print0"];
  const overlays = new Map<string, string[]>();
  for (const path of (await run("find", search)).stdout.split("\0")) {
    if (path === "" || ignored.includes(path)) continue;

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
    if (result?.code !== 0) return { source: path, element: withOverlay(disk.element, path) };
  }
  return undefined;
}

function withOverlay(disk: string, path: string): string {
  const setType = (element: string, type: string) =>
    element.replace(/^([^>]*?)\stype=(["']).*?\2/, "$1").replace(/^<\w+/, `$& type='${type}'`);

  const source = `${disk.includes("<driver") ? "" : "<driver/>"}<source file='${encode(path)}'/>`;
  const moved = replaceElements(setType(disk, "file"), "source", () => source);
  return replaceElements(moved, "driver", (driver) => setType(driver, "qcow2"));
}
