// Checks whether the domain could start on this node, and that libvirt would not start it by itself.

import { checkAll, checkFile, type PreflightResult } from "systole/sdk";
import { readRecord, staleness } from "./disks.ts";
import { exists, findAbsentImage } from "./images.ts";
import { query, readDefinition } from "./libvirt.ts";
import type { Ctx } from "./manifest.ts";
import { attribute, elements, textOf } from "./xml.ts";

/** What the interfaces name in an attribute of their `<source>`. */
function sources(xml: string, name: string): string[] {
  return elements(xml, "interface").flatMap((element) => attribute(element, "source", name) ?? []);
}

/** The monitor and the stop would never find a domain of another name. */
async function checkName(ctx: Ctx): Promise<PreflightResult> {
  const { name, definition: path } = ctx.params;
  const defined = textOf(await readDefinition(ctx), "name");
  if (defined === name) return "ready";
  return {
    notReady: `${path} defines ${defined ?? "no domain"}, but the parameter name is ${name}.`,
    cause: "file",
    path,
  };
}

/** libvirt must neither start the domain by itself, nor resume it. */
async function checkPersistentDomain(ctx: Ctx): Promise<PreflightResult> {
  const { name } = ctx.params;
  const info = (await query(ctx, ["dominfo", name])) ?? "";

  if (/^Autostart:\s*enable/m.test(info)) {
    const problem = `libvirt starts ${name} when this node boots, so it would run twice.`;
    return { notReady: `${problem} Run: virsh autostart --disable ${name}`, cause: "local" };
  }
  if (/^Managed save:\s*yes/m.test(info)) {
    const problem = `libvirt has saved memory of ${name}, which corrupts its disks if it is resumed after they have changed.`;
    return { notReady: `${problem} To discard it, run: virsh managedsave-remove ${name}`, cause: "local" };
  }
  return "ready";
}

/** libvirt refuses a domain that shares only one of its name and its UUID with another. */
async function checkUuid(ctx: Ctx): Promise<PreflightResult> {
  const { name, definition } = ctx.params;
  const uuid = textOf(await readDefinition(ctx), "uuid");
  if (uuid === undefined) return "ready";

  const digits = (text = "") => text.replaceAll("-", "").toLowerCase();

  for (const key of [name, uuid]) {
    const info = (await query(ctx, ["dominfo", key])) ?? "";
    const [otherName, otherUuid] = [/^Name:\s*(.*)/m, /^UUID:\s*(.*)/m].map((row) => row.exec(info)?.[1]);
    if (!/^Persistent:\s*yes/m.test(info) || (otherName === name && digits(otherUuid) === digits(uuid))) continue;

    const problem = `libvirt has a domain ${otherName} with the UUID ${otherUuid}, which conflicts with ${definition}.`;
    return { notReady: `${problem} Give both the same name and UUID, or undefine that domain.`, cause: "local" };
  }
  return "ready";
}

async function checkNetwork(ctx: Ctx, network: string): Promise<PreflightResult> {
  if (/^Active:\s*yes/m.test((await query(ctx, ["net-info", network])) ?? "")) return "ready";
  return {
    notReady: `libvirt's network ${network} is not active. Run: virsh net-start ${network}`,
    cause: "interface",
  };
}

async function checkDevices(ctx: Ctx): Promise<PreflightResult> {
  const xml = await readDefinition(ctx);

  for (const bridge of sources(xml, "bridge"))
    if (!(await exists(ctx, `/sys/class/net/${bridge}`)))
      return { notReady: `The bridge ${bridge} does not exist.`, cause: "interface" };

  for (const network of sources(xml, "network")) {
    const result = await checkNetwork(ctx, network);
    if (result !== "ready") return result;
  }

  const path = await findAbsentImage(ctx, xml);
  return path === undefined ? "ready" : { notReady: `The disk ${path} does not exist.`, cause: "file", path };
}

async function checkDisks(ctx: Ctx): Promise<PreflightResult> {
  const problem = await staleness(ctx, await readRecord(ctx), await readDefinition(ctx));
  return problem === undefined ? "ready" : { notReady: problem, cause: "local" };
}

/** The checks before each start: for what libvirt would not refuse by itself. */
export function checkStart(ctx: Ctx): Promise<PreflightResult> {
  return checkAll(
    () => checkPersistentDomain(ctx),
    () => checkFile(ctx, ctx.params.definition),
    () => checkName(ctx),
  );
}

export async function preflight(ctx: Ctx): Promise<PreflightResult> {
  try {
    return await checkAll(
      () => checkStart(ctx),
      () => checkUuid(ctx),
      () => checkDisks(ctx),
      () => checkDevices(ctx),
    );
  } catch (error) {
    if (!(error instanceof Error) || !error.message.includes("failed to connect")) throw error;
    return { notReady: `libvirtd does not run: ${error.message}`, cause: "file", path: "/run/libvirt" };
  }
}
