// The operator's actions for a definition file that names other disks than the guest has last used (disks.ts).
// `update-definition` rewrites the file; `accept-definition` declares it right.

import { AgentError } from "systole/sdk";
import { actionCommand, changed, compare, disksOf, modifiedAtMs, staleness, targetOf, writeRecord } from "./disks.ts";
import { finalRecord, recordRunningGuest } from "./domain.ts";
import { findAbsentImage } from "./images.ts";
import { findQemu, readDefinition } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { replaceElements } from "./xml.ts";

const cleanupAdvice = ({ resource }: Ctx) => `If a start was refused, run: systole resource cleanup ${resource}`;

export async function updateDefinition(ctx: Ctx): Promise<string> {
  const { name, definition } = ctx.params;
  const refusal = (reason: string) => new AgentError("generic", `${definition} was not changed: ${reason}`);
  const [xml, qemu] = [await readDefinition(ctx), await findQemu(ctx)];
  const record = await (qemu === undefined ? finalRecord(ctx) : recordRunningGuest(ctx, qemu));
  if ((await staleness(ctx, record, xml)) === undefined)
    return `${definition} is not known to be stale, and was not changed.`;

  const { outdated, missing } = compare(record, await disksOf(ctx, xml));
  const absent = await findAbsentImage(ctx, missing.map(({ element }) => element).join(""));
  const advice = `If the defined disks have its data, run: ${actionCommand(ctx, "accept-definition")}`;
  if (absent !== undefined) throw refusal(`${absent} does not exist on ${ctx.node}. ${advice}`);

  // By target device: replace a defined disk with the guest's, remove an outdated one, and append the guest's others.
  const replacements = new Map(missing.map(({ target, element }) => [target, element]));
  const replaced = replaceElements(xml, "disk", (disk) => {
    const replacement = replacements.get(targetOf(disk));
    replacements.delete(targetOf(disk));
    return replacement ?? (outdated.some(({ target }) => target === targetOf(disk)) ? "" : disk);
  });
  const attached = [...replacements.values()].map((element) => `  ${element}\n  `).join("");
  const updated = replaceElements(replaced, "devices", (devices) => devices.replace(/(?=<[^<]*$)/, () => attached));

  const [lacking] = compare(record, await disksOf(ctx, updated)).missing;
  if (lacking !== undefined) throw refusal(`it would lack the disk ${lacking.source}. Edit it by hand.`);

  await ctx.fs.writeText(`${definition}.previous`, xml, { flush: true });
  await ctx.fs.writeText(definition, updated, { preserve: true, flush: true });
  return `${definition} on ${ctx.node} has the last disks of ${name}. Its backup is ${definition}.previous. ${cleanupAdvice(ctx)}`;
}

export async function acceptDefinition(ctx: Ctx): Promise<string> {
  const { name, definition } = ctx.params;
  if ((await findQemu(ctx)) !== undefined) throw new AgentError("generic", `${name} is running. Stop it first.`);

  const record = changed(await finalRecord(ctx), await disksOf(ctx, await readDefinition(ctx)));
  await writeRecord(ctx, { ...record, savedAtMs: await modifiedAtMs(ctx), isFinal: true, witness: "" });
  return `${name} may start with the disks of ${definition}. ${cleanupAdvice(ctx)}`;
}
