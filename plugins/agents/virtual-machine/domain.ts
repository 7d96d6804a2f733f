// Keeps three things in step: the definition file, libvirt's domain, and the shared record of the guest's disks
// (disks.ts).
//
// The domain is persistent, because libvirt deletes the TPM and the snapshot metadata of a transient one when it stops.
// libvirt also writes each snapshot into a persistent domain, where it can be read after QEMU has crashed.
//
// The record's "witness" is the node whose persistent domain has the guest's current disks, and so would show such a
// snapshot.

import { AgentError, type LiveProcess } from "systole/sdk";
import { identityText } from "../shared/stored-process.ts";
import {
  actionCommand,
  changed,
  type DiskRecord,
  disksOf,
  modifiedAtMs,
  readRecord,
  sourcesOf,
  staleness,
  withFlushes,
  without,
  writeRecord,
} from "./disks.ts";
import { findOverlay } from "./images.ts";
import { findQemu, query, readDefinition, virsh, virshWithXml, withShare } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { tpmWrittenAtMs } from "./tpm.ts";
import { replaceElements, textOf, withLastingTpm } from "./xml.ts";

/** A key of `ctx.state`: the process and its disks when they were last recorded. */
const FOLLOWED = "followed";
/** A guest may write to its TPM all the time, and each change of the record is written on every node. */
const TPM_RECORD_INTERVAL_MS = 600_000;

async function persistentXml(ctx: Ctx): Promise<string> {
  return (await query(ctx, ["dumpxml", "--inactive", ctx.params.name])) ?? "";
}

/** Without a record, the definition is all that is known. */
async function recordOrDefault(ctx: Ctx): Promise<DiskRecord> {
  const blank = { name: ctx.params.name, former: [], isFinal: false, witness: "" };
  return (await readRecord(ctx)) ?? { ...blank, disks: await disksOf(ctx, await readDefinition(ctx)) };
}

/** Makes a transient domain persistent: that of a guest that has migrated here, or that something else has started. */
async function makePersistent(ctx: Ctx): Promise<void> {
  const { name } = ctx.params;
  if (!/^Persistent:\s*no/m.test(await virsh(ctx, ["dominfo", name]))) return;

  const xml = await virsh(ctx, ["dumpxml", "--inactive", "--security-info", name]);
  // An unmanaged guest is changed only to save its TPM, which would end with it.
  if (ctx.placement?.isUnmanaged && !/<tpm\b/.test(xml)) return;

  await virshWithXml(ctx, ["define"], withLastingTpm(xml));
}

/**
 * Resolves with whether the persistent domain has these disks, after redefining it if that is allowed. libvirt writes a
 * snapshot only into a domain that has its disk, and a domain from an earlier stay on this node may not.
 */
async function ensureWitness(ctx: Ctx, sources: readonly string[], mayRedefine: boolean): Promise<boolean> {
  if (without(sources, sourcesOf(await disksOf(ctx, await persistentXml(ctx)))).length === 0) return true;
  if (!mayRedefine || ctx.placement?.isUnmanaged) return false;

  const xml = await virsh(ctx, ["dumpxml", "--migratable", "--security-info", ctx.params.name]);
  await virshWithXml(ctx, ["define"], withLastingTpm(xml));
  return true;
}

/**
 * Writes the disks of the running guest, and the time of its TPM's state, into the shared record. The persistent domain
 * is redefined only if the process or its disks have changed since they were last recorded (`isNew`).
 */
export async function recordRunningGuest(ctx: Ctx, qemu: LiveProcess): Promise<DiskRecord> {
  const xml = await virsh(ctx, ["dumpxml", ctx.params.name]);
  // Only an active domain has an id. The XML of one that has just stopped lacks the disks that were attached.
  if (!/^<domain[^>]* id=/.test(xml)) throw new AgentError("generic", "The domain is not active.");

  const live = await disksOf(ctx, xml);
  const sighting = [identityText(qemu.identity), ...sourcesOf(live)].join("\n");
  const isNew = (await ctx.state.get(FOLLOWED)) !== sighting;

  const isWitness = await ensureWitness(ctx, sourcesOf(live), isNew).catch((error: Error) =>
    ctx.log.warn(error.message),
  );
  const uuid = textOf(xml, "uuid");
  const ofThisRun = { isFinal: false, witness: isWitness ? ctx.node : "", ...(uuid && { uuid }) };
  const record = { ...changed(await recordOrDefault(ctx), live), ...ofThisRun };

  const tpmAtMs = await tpmWrittenAtMs(ctx, xml, uuid);
  if (tpmAtMs && (isNew || tpmAtMs > (record.tpmAtMs ?? 0) + TPM_RECORD_INTERVAL_MS)) record.tpmAtMs = tpmAtMs;

  await writeRecord(ctx, record);
  if (isWitness) await ctx.state.set(FOLLOWED, sighting);
  return record;
}

function olderTpmWarning({ params: { name } }: Ctx): string {
  return `${name} has started with an older or empty TPM state. Stop it, and put the state of its previous node on shared storage.`;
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

    // The definition has all of the guest's disks now. If a later version omits one, that is on purpose.
    if (record.savedAtMs === undefined) await writeRecord(ctx, { ...record, savedAtMs: await modifiedAtMs(ctx) });

    if (record.hasOlderTpm) return olderTpmWarning(ctx);

    const [defined, used] = [sourcesOf(await disksOf(ctx, xml)), sourcesOf(record.disks)];
    const [edited] = [...without(defined, used), ...without(used, defined)];
    if (edited === undefined) return unprotected;
    return `${name} differs from ${definition} in the disk ${edited}. Its next start uses that definition.`;
  } catch (error) {
    return `The disks of ${name} cannot be checked: ${error instanceof Error ? error.message : error}`;
  }
}

/**
 * The record of a stopped guest. On the node that is its `witness`, this adds the disks that libvirt has replaced since
 * the last monitor.
 */
export async function finalRecord(ctx: Ctx): Promise<DiskRecord> {
  const record = await recordOrDefault(ctx);
  const xml = record.witness === ctx.node ? await persistentXml(ctx) : "";
  if (xml === "") return record;

  const persistent = await disksOf(ctx, xml);
  const disks = record.disks.map((disk) => {
    if (sourcesOf(persistent).includes(disk.source)) return disk;
    return persistent.find(({ target }) => target === disk.target) ?? disk;
  });
  return { ...changed(record, disks), isFinal: true, witness: "" };
}

/** Tells the other nodes of the guest's end, and of a snapshot just before it. A failure must not fail a stop. */
export async function followStoppedGuest(ctx: Ctx): Promise<void> {
  try {
    const isWitness = async () => (await readRecord(ctx))?.witness === ctx.node;
    const record = (await isWitness()) && (await finalRecord(ctx));
    // The target of a migration may have recorded the guest meanwhile.
    if (record && (await isWitness())) await writeRecord(ctx, record);
  } catch (error) {
    ctx.log.warn(`The last disks of ${ctx.params.name} cannot be recorded: ${error}`);
  }
}

/** Looks for a snapshot that was lost with the guest's node. */
async function suspicion(ctx: Ctx, xml: string): Promise<string | undefined> {
  const search = withShare(ctx, 0.25);
  for (const disk of await disksOf(ctx, xml)) {
    const overlay = await findOverlay(search, disk).catch((error: Error) =>
      ctx.log.warn(`The search for snapshots of ${disk.source} has failed: ${error.message}`),
    );
    if (!overlay) continue;

    const choice = "If so, put it into the definition; if it is a clone or a backup's file, do not.";
    return `${overlay} may be an unrecorded snapshot of ${ctx.params.name}. ${choice} Then run: ${actionCommand(ctx, "accept-definition")}`;
  }
  return undefined;
}

/**
 * The domain's UUID. A definition without one keeps the first that libvirt has assigned, because the path of the TPM's
 * state contains it.
 */
export async function uuidOf(ctx: Ctx, xml: string): Promise<string | undefined> {
  return textOf(xml, "uuid") ?? textOf(await persistentXml(ctx), "uuid") ?? (await readRecord(ctx))?.uuid;
}

/** Defines and starts the domain. Rejects if the definition is stale, or may be. */
export async function bootDomain(ctx: Ctx): Promise<void> {
  const xml = await readDefinition(ctx);
  const record = await finalRecord(ctx);
  const problem = (await staleness(ctx, record, xml)) ?? (record.isFinal ? undefined : await suspicion(ctx, xml));
  if (problem !== undefined) throw new AgentError("generic", problem);

  const uuid = await uuidOf(ctx, xml);
  const hasOlderTpm = ((await tpmWrittenAtMs(ctx, xml, uuid)) ?? Infinity) < (record.tpmAtMs ?? 0);
  // Write only an existing record: a first definition that fails to start must leave none. A failure only warns,
  // because a cluster may be set to run without quorum.
  if (await readRecord(ctx))
    await writeRecord(ctx, { ...record, hasOlderTpm }).catch((error: Error) => ctx.log.warn(error.message));

  const addition = uuid && textOf(xml, "uuid") === undefined ? `<uuid>${uuid}</uuid>` : "";
  const complete = replaceElements(xml, "domain", (domain) => domain.replace(">", `>${addition}`));
  const safe = withFlushes(complete);
  if (safe !== complete) ctx.log.warn(`cache='unsafe' in ${ctx.params.definition} is replaced by cache='writeback'.`);
  await virshWithXml(ctx, ["define"], withLastingTpm(safe));
  // Start it paused. If libvirtd completes this request after a stop, it leaves only a guest that has never run.
  await virsh(ctx, ["start", "--paused", ctx.params.name]);

  // The disks are recorded before the guest can write. The first monitor adds what the boot does to the TPM.
  const qemu = await findQemu(ctx);
  const warning = qemu && (await followGuest(withShare(ctx, 0.25), qemu));
  if (warning) ctx.log.warn(warning);
  await ctx.state.remove(FOLLOWED);
  await virsh(ctx, ["resume", ctx.params.name]);
}
