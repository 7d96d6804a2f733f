// Finds other hosts that have one of the addresses. A start never waits for an answer: monitors report it.
//
// IPv4 is probed with ARP (RFC 5227). For IPv6, a neighbour solicitation is sent only before the address is added,
// because the kernel drops the answer for an address that the node has itself.

import type { Run } from "systole/sdk";
import { type Address, ofVersion } from "./addresses.ts";
import { MAX_PROCESSES, probe } from "./arping.ts";
import { tryRun } from "./interface.ts";
import type { Ctx } from "./manifest.ts";

/** A healthy address is probed this often. */
const PROBE_INTERVAL_MS = 300_000;
/**
 * State key: the warning about a duplicate IPv6 address. Empty until a monitor has read the answers to the start's
 * solicitations.
 */
const STATE_KEY = "duplicate-6";
const HARDWARE_ADDRESS = /(?<![0-9a-f:])[0-9a-f]{2}(:[0-9a-f]{2}){5}(?![0-9a-f:])/i;

/** By resource: the result of the last IPv4 probe. */
const probes = new Map<string, { readonly atMs: number; readonly warning: string | undefined }>();

export function isProbeDue(resource: string): boolean {
  const last = probes.get(resource);
  return last === undefined || last.warning !== undefined || Math.abs(Date.now() - last.atMs) >= PROBE_INTERVAL_MS;
}

/**
 * The hardware address in a program's output, unless it is this node's: a second interface in the same network answers
 * too.
 */
async function foreignHost(run: Run, output: string): Promise<string | undefined> {
  const host = HARDWARE_ADDRESS.exec(output)?.[0].toLowerCase();
  if (host === undefined) return undefined;

  const links = await tryRun(run, "ip", ["-br", "link", "show"]);
  return "stdout" in links && links.stdout.includes(host) ? undefined : host;
}

/** Makes the kernel ask the network for these IPv6 addresses, which must not have been added yet. */
export async function solicit({ params, run, state }: Ctx, addresses: readonly Address[]): Promise<void> {
  if (addresses.length === 0) return;

  for (const { local } of addresses.slice(0, MAX_PROCESSES)) {
    // The cache may still name the node that had the address before.
    const flushed = await tryRun(run, "ip", ["-6", "neighbour", "flush", "to", local, "dev", params.device]);
    if ("problem" in flushed) return await state.remove(STATE_KEY);
    await tryRun(run, "ip", ["-6", "neighbour", "replace", local, "dev", params.device, "use"]);
  }
  await state.set(STATE_KEY, "");
}

async function readSolicited({ params, run, state }: Ctx, addresses: readonly Address[]): Promise<void> {
  if ((await state.get(STATE_KEY)) !== "") return;

  for (const { local } of addresses.slice(0, MAX_PROCESSES)) {
    const shown = await tryRun(run, "ip", ["-6", "neighbour", "show", "to", local, "dev", params.device]);
    const host = await foreignHost(run, "stdout" in shown ? (shown.stdout.split("lladdr")[1] ?? "") : "");
    if (host === undefined) continue;

    const warning = `At the start, another host (${host}) on ${params.device} had ${local}. Remove it there and restart this resource, or choose a free address.`;
    return await state.set(STATE_KEY, warning);
  }
  await state.remove(STATE_KEY);
}

async function probeVersion4(ctx: Ctx, addresses: readonly Address[]): Promise<string | undefined> {
  for (let first = 0; first < addresses.length; first += MAX_PROCESSES) {
    const batch = addresses.slice(first, first + MAX_PROCESSES);
    const outputs = await Promise.all(batch.map((address) => probe(ctx, address)));

    for (const [index, { local }] of batch.entries()) {
      const host = await foreignHost(ctx.run, outputs[index] ?? "");
      if (host !== undefined)
        return `Another host (${host}) on ${ctx.params.device} has ${local} too, so clients reach either. Remove it there, or choose a free address.`;
    }
  }
  return undefined;
}

/**
 * Called by a recurring monitor. `isRecent`: the addresses have just been announced, so probe even if no probe is due.
 */
export async function lookForDuplicates(ctx: Ctx, addresses: readonly Address[], isRecent: boolean): Promise<void> {
  await readSolicited(ctx, ofVersion(addresses, 6));
  if (!isRecent && !isProbeDue(ctx.resource)) return;

  probes.set(ctx.resource, { atMs: Date.now(), warning: await probeVersion4(ctx, ofVersion(addresses, 4)) });
}

export async function forgetDuplicates({ resource, state }: Pick<Ctx, "resource" | "state">): Promise<void> {
  probes.delete(resource);
  if ((await state.get(STATE_KEY)) !== undefined) await state.remove(STATE_KEY);
}

export async function duplicateWarning({ resource, state }: Ctx): Promise<string | undefined> {
  return probes.get(resource)?.warning ?? ((await state.get(STATE_KEY)) || undefined);
}
