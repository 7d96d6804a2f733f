// Keeps the definition, libvirt's domain and the record of the disks in step.
//
// The domain is persistent, because libvirt deletes the TPM and the snapshot metadata of a transient one when it stops.
// libvirt also writes each snapshot into a persistent domain, where it can be read after QEMU has crashed.

import { AgentError, type LiveProcess } from "systole/sdk";
import { identityText } from "../stored-process.ts";
import {
  changed,
  compare,
  type DiskRecord,
  disksOf,
  modifiedAtMs,
  readRecord,
  sourcesOf,
  staleness,
  startedWith,
  targetOf,
  without,
  writeRecord,
} from "./disks.ts";
import { findOverlay } from "./images.ts";
import { findQemu, query, readDefinition, virsh, virshWithXml, withShare } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { replaceElements, textOf, withLastingTpm } from "./xml.ts";

/** Keys of `ctx.state`. The disks of the persistent domain, as far as the record covers them. */
const PERSISTENT_DISKS = "persistent-disks";
/** The process and its disks when those were read. */
const FOLLOWED = "followed";

async function persistentXml(ctx: Ctx): Promise<string> {
  return (await query(ctx, ["dumpxml", "--inactive", ctx.params.name])) ?? "";
}

async function notePersistentDisks(ctx: Ctx): Promise<void> {
  await ctx.state.set(PERSISTENT_DISKS, sourcesOf(await disksOf(ctx, await persistentXml(ctx))).join("\n"));
}

/** For a guest that has migrated here, or that something else has started. */
async function makePersistent(ctx: Ctx): Promise<void> {
  const { name } = ctx.params;
  if (!/^Persistent:\s*no/m.test(await virsh(ctx, ["dominfo", name]))) return;

  const xml = await virsh(ctx, ["dumpxml", "--inactive", "--security-info", name]);
  // An unmanaged guest is changed only to save its TPM, which would end with it.
  if (ctx.placement?.isUnmanaged && !/<tpm\b/.test(xml)) return;

  await virshWithXml(ctx, ["define"], withLastingTpm(xml));
}

async function recordRunningGuest(ctx: Ctx, qemu: LiveProcess): Promise<DiskRecord> {
  const xml = await virsh(ctx, ["dumpxml", ctx.params.name]);
  // That of a domain that has just stopped lacks the disks that were attached.
  if (!/^<domain[^>]* id=/.test(xml)) throw new AgentError("generic", "The domain is not active.");

  const live = await disksOf(ctx, xml);
  const sighting = [identityText(qemu.identity), ...sourcesOf(live)].join("\n");
  const isNew = (await ctx.state.get(FOLLOWED)) !== sighting;

  const before = (await readRecord(ctx)) ?? startedWith(ctx, await disksOf(ctx, await readDefinition(ctx)));
  const uuid = textOf(xml, "uuid");
  const record = { ...changed(before, without(before.current, sourcesOf(live)), live), ...(uuid && { uuid }) };
  await writeRecord(ctx, record);

  if (isNew) await notePersistentDisks(ctx);
  await ctx.state.set(FOLLOWED, sighting);
  return record;
}

/** Adopts a running guest and records its disks. Resolves with what degrades it, also if this fails. */
export async function followGuest(ctx: Ctx, qemu: LiveProcess): Promise<string | undefined> {
  const { name, definition } = ctx.params;
  try {
    const unprotected = await makePersistent(ctx).then(
      () => undefined,
      (error: Error) => `${name} may be transient, and lose its TPM at a stop: ${error.message}`,
    );
    const record = await recordRunningGuest(ctx, qemu);
    const xml = await readDefinition(ctx);
    const problem = await staleness(ctx, record, xml);
    if (problem !== undefined) return problem;

    if (record.added.length > 0 && record.savedAtMs === undefined)
      await writeRecord(ctx, { ...record, savedAtMs: await modifiedAtMs(ctx) });

    const defined = sourcesOf(await disksOf(ctx, xml));
    const [edited] = [...without(defined, record.current), ...without(record.current, defined)];
    if (edited === undefined) return unprotected;
    return `${name} differs from ${definition} in the disk ${edited}. Its next start uses that definition.`;
  } catch (error) {
    return `The disks of ${name} cannot be checked: ${error instanceof Error ? error.message : error}`;
  }
}

/** Adds the disks that libvirt has replaced since the last monitor, unless the guest has since left them elsewhere. */
async function withLateChanges(ctx: Ctx, record: DiskRecord): Promise<DiskRecord> {
  const noted = (await ctx.state.get(PERSISTENT_DISKS))?.split("\n");
  if (noted === undefined) return record;

  const disks = await disksOf(ctx, await persistentXml(ctx));
  const left = without(noted, sourcesOf(disks)).filter((source) => record.current.includes(source));
  const used = disks.filter(({ source }) => !noted.includes(source) && !record.discarded.includes(source));
  return left.length > 0 && used.length > 0 ? changed(record, left, used) : record;
}

/** Tells the other nodes of a snapshot just before the guest's end. A failure must not fail a stop. */
export async function followStoppedGuest(ctx: Ctx): Promise<void> {
  try {
    const before = await readRecord(ctx);
    const record = before && (await withLateChanges(ctx, before));
    if (record === undefined || record === before) return;

    await writeRecord(ctx, record);
    await notePersistentDisks(ctx);
  } catch (error) {
    ctx.log.warn(`The last disks of ${ctx.params.name} cannot be recorded: ${error}`);
  }
}

/** All that this node can find out about the disks of a stopped guest. */
async function investigate(ctx: Ctx, xml: string): Promise<DiskRecord> {
  const defined = await disksOf(ctx, xml);
  let record = await withLateChanges(ctx, (await readRecord(ctx)) ?? startedWith(ctx, defined));

  const search = withShare(ctx, 0.25);
  for (const source of record.current) {
    const disk = [...defined, ...record.added].find((candidate) => candidate.source === source);
    if (disk === undefined) continue;

    const overlay = await findOverlay(search, disk, record.discarded).catch((error: Error) =>
      ctx.log.warn(`The search for snapshots of ${source} has failed: ${error.message}`),
    );
    if (overlay) record = changed(record, [source], [overlay]);
  }
  return record;
}

/** The path of the TPM's state contains the UUID, so a definition without one keeps the first. */
export async function uuidOf(ctx: Ctx, xml: string): Promise<string | undefined> {
  return textOf(xml, "uuid") ?? textOf(await persistentXml(ctx), "uuid") ?? (await readRecord(ctx))?.uuid;
}

/** Prepares a start. Rejects if the definition is stale. */
export async function defineDomain(ctx: Ctx): Promise<void> {
  const xml = await readDefinition(ctx);
  const record = await investigate(ctx, xml);
  const problem = await staleness(ctx, record, xml);
  if (problem !== undefined) throw new AgentError("generic", problem);

  const uuid = textOf(xml, "uuid") === undefined ? await uuidOf(ctx, xml) : undefined;
  const complete = replaceElements(xml, "domain", (domain) =>
    domain.replace(">", uuid ? `><uuid>${uuid}</uuid>` : ">"),
  );
  await ctx.state.remove(PERSISTENT_DISKS);
  await virshWithXml(ctx, ["define"], withLastingTpm(complete));
  await notePersistentDisks(ctx);

  // A cluster may be set to run without quorum. The monitor tries again.
  const started = startedWith(ctx, await disksOf(ctx, xml), record);
  await writeRecord(ctx, started).catch((error: Error) => ctx.log.warn(error.message));
}

const cleanupAdvice = ({ resource }: Ctx) => `If a start was refused, run: systole resource cleanup ${resource}`;

export async function updateDefinition(ctx: Ctx): Promise<string> {
  const { name, definition } = ctx.params;
  const [xml, qemu] = [await readDefinition(ctx), await findQemu(ctx)];
  const record = await (qemu === undefined ? investigate(ctx, xml) : recordRunningGuest(ctx, qemu));
  const { outdated, missing } = await compare(ctx, record, xml);
  if (outdated.length + missing.length === 0) return `${definition} is not stale, and was not changed.`;

  const replacements = new Map(missing.map(({ element }) => [targetOf(element), element]));
  const replaced = replaceElements(xml, "disk", (disk) => {
    if (!outdated.some(({ element }) => targetOf(element) === targetOf(disk))) return disk;

    const replacement = replacements.get(targetOf(disk)) ?? "";
    replacements.delete(targetOf(disk));
    return replacement;
  });
  const attached = [...replacements.values()].map((element) => `  ${element}\n  `).join("");
  const updated = replaceElements(replaced, "devices", (devices) => devices.replace(/(?=<[^<]*$)/, () => attached));

  const [lacking] = without(record.current, sourcesOf(await disksOf(ctx, updated)));
  if (lacking !== undefined)
    throw new AgentError(
      "generic",
      `${definition} was not changed: it would lack the disk ${lacking}. Edit it by hand.`,
    );

  await writeRecord(ctx, record);
  await ctx.fs.writeText(definition, updated, { preserve: true, flush: true });
  return `${definition} on ${ctx.node} has the current disks of ${name}. ${cleanupAdvice(ctx)}`;
}

export async function acceptDefinition(ctx: Ctx): Promise<string> {
  const { name, definition } = ctx.params;
  if ((await findQemu(ctx)) !== undefined) throw new AgentError("generic", `${name} is running. Stop it first.`);

  const xml = await readDefinition(ctx);
  const before = await investigate(ctx, xml);
  const record = startedWith(ctx, await disksOf(ctx, xml), before);
  await writeRecord(ctx, { ...record, discarded: without([...before.former, ...before.current], record.current) });
  return `${name} may start with the disks of ${definition}. ${cleanupAdvice(ctx)}`;
}
