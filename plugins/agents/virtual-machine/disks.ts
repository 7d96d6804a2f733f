// Records which disks have the guest's latest data, and decides whether the definition file is stale. An external
// snapshot, for example, moves the guest to a new image, and booting the old one would lose its writes. All nodes share
// the record, so it outlasts the guest's node.

import { AgentError, matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { virsh } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { attribute, elements, hasElement, replaceElements } from "./xml.ts";

/** The record keeps this many of the oldest former images, and as many of the newest. Each backup may add one. */
const KEPT_FORMER = 16;
const MAX_RECORD_BYTES = 16 * 1024;
const BACKING_STORE = /<backingStore\b.*<\/backingStore>/s;

/**
 * `element` is the disk's XML, and is empty in a record that would be too large. `chain` has the backing images that it
 * lists.
 */
const Disk = Type.Object({
  source: Type.String(),
  target: Type.String(),
  chain: Type.Array(Type.String()),
  element: Type.String(),
});
export type Disk = Static<typeof Disk>;

const DiskRecord = Type.Object({
  name: Type.String(),
  uuid: Type.Optional(Type.String()),
  /** The disks that libvirt has shown last, or that the operator has accepted. Never a guess. */
  disks: Type.Array(Disk),
  /** The images that the guest has left, in any way. */
  former: Type.Array(Type.String()),
  /** The modification time of the first definition that had all `disks`. A later one omits them on purpose. */
  savedAtMs: Type.Optional(Type.Number()),
  /** The guest has stopped, and `disks` are known to be its last. */
  isFinal: Type.Boolean(),
  /**
   * Until `isFinal`, the node whose persistent domain has these disks, so that libvirt writes later changes there.
   * Empty if none.
   */
  witness: Type.String(),
  /** The latest state of the TPM was written at this time or later. */
  tpmAtMs: Type.Optional(Type.Number()),
  /** The guest was started with an older state of its TPM than `tpmAtMs`. */
  hasOlderTpm: Type.Optional(Type.Boolean()),
});
export type DiskRecord = Static<typeof DiskRecord>;

export const sourcesOf = (disks: readonly Disk[]): string[] => disks.map(({ source }) => source);
const imagesOf = (disks: readonly Disk[]): string[] => disks.flatMap(({ source, chain }) => [source, ...chain]);
export const targetOf = (element: string): string => attribute(element, "target", "dev") ?? "";

export function without(sources: readonly string[], others: readonly string[]): string[] {
  return sources.filter((source) => !others.includes(source));
}

/** The disk elements, without removable media and disks that keep no writes. */
export function dataDisks(xml: string): string[] {
  const isRemovable = (disk: string) => /cdrom|floppy/.test(attribute(disk, "disk", "device") ?? "");
  return elements(xml, "disk").filter((disk) => !isRemovable(disk) && !hasElement(disk, "(?:readonly|transient)"));
}

/** Whether QEMU ignores the guest's flushes of this disk, so that a failure of the host loses them. */
export function ignoresFlushes(disk: string): boolean {
  return attribute(disk, "driver", "cache") === "unsafe";
}

/**
 * Replaces `cache='unsafe'` in the data disks. `writeback` differs only in obeying flushes, so unlike `none`, it works
 * on any storage.
 */
export function withFlushes(xml: string): string {
  const unsafe = dataDisks(xml).filter(ignoresFlushes);
  const safe = (driver: string) => driver.replace(/(\scache\s*=\s*["'])unsafe/, "$1writeback");
  return replaceElements(xml, "disk", (disk) => (unsafe.includes(disk) ? replaceElements(disk, "driver", safe) : disk));
}

/** A path, or `PROTOCOL:NAME` for a network disk. */
async function resolveSource(ctx: Ctx, disk: string): Promise<string | undefined> {
  const read = (name: string) => attribute(disk, "source", name);
  const [pool, volume, protocol] = ["pool", "volume", "protocol"].map(read);
  if (pool && volume) return (await virsh(ctx, ["vol-path", "--pool", pool, "--vol", volume])).trim();
  return protocol ? `${protocol}:${read("name")?.replace(/^\//, "") ?? ""}` : read("file|dev|dir");
}

export async function disksOf(ctx: Ctx, xml: string): Promise<Disk[]> {
  const omitted = /\s*(<(mirror|cookies)\b.*?<\/\2>|<(backingStore|alias)\b[^>]*\/>)| index='\d+'/gs;
  const disks: Disk[] = [];
  for (const disk of dataDisks(xml)) {
    const element = disk.replace(omitted, "");
    const source = await resolveSource(ctx, element.replace(BACKING_STORE, ""));
    const backing = elements(BACKING_STORE.exec(element)?.[0] ?? "", "source");
    const chain = backing.flatMap((image) => attribute(image, "source", "file|dev|name|volume") ?? []);
    if (source !== undefined) disks.push({ source, target: targetOf(element), chain, element });
  }
  return disks;
}

/** A record outlives its resource, so it may be that of another guest. */
export async function readRecord({ record, params }: Ctx): Promise<DiskRecord | undefined> {
  const stored = parseJson(await record.get());
  return matchesSchema(DiskRecord, stored) && stored.name === params.name ? stored : undefined;
}

export async function writeRecord({ record }: Ctx, next: DiskRecord): Promise<void> {
  const fits = new TextEncoder().encode(JSON.stringify(next)).length <= MAX_RECORD_BYTES;
  const disks = fits ? next.disks : next.disks.map((disk) => ({ ...disk, element: "" }));
  const [stored, text] = [await record.get(), JSON.stringify({ ...next, disks })];
  if (stored === text || (await record.replace(stored, text))) return;
  throw new AgentError("generic", "Another node has changed the record of the disks meanwhile. Try again.");
}

/** The record after the guest has switched to these disks. */
export function changed(record: DiskRecord, disks: Disk[]): DiskRecord {
  if (imagesOf(record.disks).join() === imagesOf(disks).join()) return { ...record, disks };

  const { savedAtMs: _outdated, ...rest } = record;
  const left = [...sourcesOf(record.disks), ...without(imagesOf(record.disks), imagesOf(disks))];
  const all = without([...new Set([...record.former, ...left])], sourcesOf(disks));
  const former = all.filter((image, at) => at < KEPT_FORMER || at >= all.length - KEPT_FORMER || left.includes(image));
  return { ...rest, disks, former };
}

export async function modifiedAtMs({ fs, params }: Ctx): Promise<number> {
  return (await fs.stat(params.definition))?.modifiedAtMs ?? 0;
}

/**
 * Compares a definition with the record. `outdated`: the defined disks with an image that the guest has left.
 * `missing`: the guest's disks that are not defined as they are.
 */
export function compare({ disks, former }: DiskRecord, defined: readonly Disk[]) {
  const missing = disks.filter(
    (disk) => !defined.some(({ source, chain }) => source === disk.source && without(chain, disk.chain).length === 0),
  );

  const outdated = defined.filter(({ source, chain, element }) => {
    // libvirt drops an optional disk while its image is absent.
    if (element.includes("startupPolicy") && missing.length === 0) return false;
    return [source, ...without(chain, imagesOf(disks))].some((image) => former.includes(image));
  });
  return { outdated, missing };
}

export function actionCommand({ resource, node }: Ctx, action: string): string {
  return `systole resource action ${resource} ${action} --node ${node}`;
}

/**
 * Why the guest must not boot this definition, if so. A definition with an image that the guest has left is always
 * refused. One that lacks a disk of the guest is refused unless it was edited after it last had them all. Any other
 * difference is an intended edit.
 */
export async function staleness(ctx: Ctx, record: DiskRecord | undefined, xml: string): Promise<string | undefined> {
  if (record === undefined) return undefined;

  const defined = await disksOf(ctx, xml);
  const { outdated, missing } = compare(record, defined);
  const [disk] = [...missing, ...outdated];
  if (disk === undefined) return undefined;
  if (outdated.length === 0 && (await modifiedAtMs(ctx)) > (record.savedAtMs ?? Infinity)) return undefined;

  const lack = sourcesOf(defined).includes(disk.source) ? "has an outdated backing chain for" : "lacks its last disk";
  const fault = `${missing.length > 0 ? lack : "has its former disk"} ${disk.source}`;
  const advice = `Run "${actionCommand(ctx, "update-definition")}", or accept-definition if the file is right.`;
  return `The definition of ${record.name} ${fault}, so a start is refused. ${advice}`;
}
