// Records which disks have the guest's latest data, and decides whether a definition is stale. The record is shared, so
// it outlasts the guest's node.

import { AgentError, matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { virsh } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { attribute, elements, hasElement } from "./xml.ts";

/** Each backup may add a former disk. This many of the first are kept, and of the last. */
const KEPT_FORMER = 16;

const Disk = Type.Object({ source: Type.String(), element: Type.String() });
export type Disk = Static<typeof Disk>;

const DiskRecord = Type.Object({
  name: Type.String(),
  uuid: Type.Optional(Type.String()),
  /** The sources of the disks that the guest had last. */
  current: Type.Array(Type.String()),
  /** Those of them that it has not got from a definition. */
  added: Type.Array(Disk),
  /** The modification time of the first definition that had all of `added`. A later one omits them on purpose. */
  savedAtMs: Type.Optional(Type.Number()),
  /** The sources that it has left, other than by an edit of its definition. */
  former: Type.Array(Type.String()),
  /** The sources that the operator has given up. */
  discarded: Type.Array(Type.String()),
});
export type DiskRecord = Static<typeof DiskRecord>;

export const sourcesOf = (disks: readonly Disk[]): string[] => disks.map(({ source }) => source);
export const targetOf = (element: string): string | undefined => attribute(element, "target", "dev");

export function without(sources: readonly string[], others: readonly string[]): string[] {
  return sources.filter((source) => !others.includes(source));
}

/** Without removable media, and disks that keep no writes. */
export function dataDisks(xml: string): string[] {
  const isRemovable = (disk: string) => /cdrom|floppy/.test(attribute(disk, "disk", "device") ?? "");
  return elements(xml, "disk").filter((disk) => !isRemovable(disk) && !hasElement(disk, "(?:readonly|transient)"));
}

/** A path, or `PROTOCOL:NAME` for a network disk. */
async function resolveSource(ctx: Ctx, disk: string): Promise<string | undefined> {
  const read = (name: string) => attribute(disk, "source", name);
  const [pool, volume, protocol] = ["pool", "volume", "protocol"].map(read);
  if (pool && volume) return (await virsh(ctx, ["vol-path", "--pool", pool, "--vol", volume])).trim();
  return protocol ? `${protocol}:${read("name")?.replace(/^\//, "") ?? ""}` : read("file|dev|dir");
}

export async function disksOf(ctx: Ctx, xml: string): Promise<Disk[]> {
  const runtimeParts = /\s*(<mirror\b.*<\/mirror>|<backingStore\b.*<\/backingStore>|<(backingStore|alias)\b[^>]*\/>)/gs;
  const disks: Disk[] = [];
  for (const disk of dataDisks(xml)) {
    const element = disk.replace(runtimeParts, "").replace(/ index='\d+'/, "");
    const source = await resolveSource(ctx, element);
    if (source !== undefined) disks.push({ source, element });
  }
  return disks;
}

/** A record outlives its resource, so it may be that of another guest. */
export async function readRecord({ record, params }: Ctx): Promise<DiskRecord | undefined> {
  const stored = parseJson(await record.get());
  return matchesSchema(DiskRecord, stored) && stored.name === params.name ? stored : undefined;
}

export async function writeRecord({ record }: Ctx, next: DiskRecord): Promise<void> {
  const [stored, text] = [await record.get(), JSON.stringify(next)];
  if (stored === text || (await record.replace(stored, text))) return;
  throw new AgentError("generic", "Another node has changed the record of the disks meanwhile. Try again.");
}

/** The record of a guest that starts with these disks. libvirt drops an optional disk that is missing. */
export function startedWith({ params: { name } }: Ctx, disks: readonly Disk[], record?: DiskRecord): DiskRecord {
  const current = sourcesOf(disks.filter(({ element }) => !element.includes("startupPolicy")));
  const added = record?.added.filter(({ source }) => current.includes(source)) ?? [];
  return { name, discarded: [], ...record, current, added, former: without(record?.former ?? [], sourcesOf(disks)) };
}

/** The record after the guest has left some disks, and has begun to use others. */
export function changed(record: DiskRecord, left: readonly string[], used: readonly Disk[]): DiskRecord {
  const fresh = used.filter(({ source }) => !record.current.includes(source));
  if (left.length === 0 && fresh.length === 0) return record;

  const { savedAtMs: _outdated, ...rest } = record;
  const former = without([...record.former, ...left], sourcesOf(fresh));
  return {
    ...rest,
    current: [...without(record.current, left), ...sourcesOf(fresh)],
    added: [...record.added.filter(({ source }) => !left.includes(source)), ...fresh],
    former: former.filter((_, at) => at < KEPT_FORMER || at >= former.length - left.length - KEPT_FORMER),
  };
}

export async function modifiedAtMs({ fs, params }: Ctx): Promise<number> {
  return (await fs.stat(params.definition))?.modifiedAtMs ?? 0;
}

/** What makes a definition stale. Any other difference from the guest's disks is an intended edit. */
export async function compare(ctx: Ctx, { added, former, savedAtMs }: DiskRecord, xml: string) {
  const defined = await disksOf(ctx, xml);
  const outdated = defined.filter(({ source }) => former.includes(source));
  const isEdited = savedAtMs !== undefined && (await modifiedAtMs(ctx)) > savedAtMs;

  const missing = added.filter(({ source, element }) => {
    if (sourcesOf(defined).includes(source)) return false;
    const occupant = defined.find((disk) => targetOf(disk.element) === targetOf(element));
    return occupant === undefined ? !isEdited : outdated.includes(occupant);
  });
  return { outdated, missing };
}

/** Why the guest must not boot this definition, if so. */
export async function staleness(ctx: Ctx, record: DiskRecord | undefined, xml: string): Promise<string | undefined> {
  if (record === undefined) return undefined;

  const { outdated, missing } = await compare(ctx, record, xml);
  const [disk] = [...missing, ...outdated];
  if (disk === undefined) return undefined;

  const fault = `${missing.length > 0 ? "lacks its current" : "has its former"} disk ${disk.source}`;
  const command = `systole resource action ${ctx.resource} update-definition --node ${ctx.node}`;
  return `The definition of ${record.name} ${fault}, so a start is refused. Run: ${command}`;
}
