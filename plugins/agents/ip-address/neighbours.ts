// Announces the addresses to the neighbours, and finds other hosts that have one of them. An address works without
// either, so a failure is a warning. A start never waits for an answer: the monitors report it.

import { type Address, textsOf } from "./addresses.ts";
import { type Ctx, reasonOf } from "./manifest.ts";

/** After a start or a lost carrier, early monitors repeat the announcement, because any packet may be lost. */
const REPEATS = 4;
const REPEAT_INTERVAL_MS = 1_000;
/** A healthy address is probed this often. */
const PROBE_INTERVAL_MS = 300_000;

/** By resource: how many early monitors are still to come. */
const repeats = new Map<string, number>();
/** By resource: when a probe last found no other host. */
const probedMs = new Map<string, number>();

export function repeatSoon(resource: string): void {
  repeats.set(resource, REPEATS);
}

export function announcementWarning(reason: string): string {
  return `The address is not announced, so neighbours may still send to its previous node. ${reason}`;
}

/** Resolves with a warning if that fails. */
export async function announce({ network, params }: Ctx, addresses: readonly Address[]): Promise<string | undefined> {
  const reason = await network.announce(params.device, textsOf(addresses)).then(() => undefined, reasonOf);
  return reason && announcementWarning(reason);
}

async function duplicateWarning({ network, params, resource }: Ctx, addresses: readonly Address[]) {
  // The announcement reports why nothing can be sent.
  const [owner] = (await network.probe(params.device, textsOf(addresses)).catch((error) => void reasonOf(error))) ?? [];
  if (owner === undefined) return void probedMs.set(resource, performance.now());

  probedMs.delete(resource);
  return `Another host (${owner.hardwareAddress}) on ${params.device} has ${owner.address} too, so clients reach either. Remove it there, or choose a free address.`;
}

/** The part of a recurring monitor that concerns the neighbours. Resolves with a warning, if there is one. */
export async function keepReachable(ctx: Ctx, addresses: readonly Address[], mayAnnounce: boolean) {
  const { resource, schedule } = ctx;
  const left = repeats.get(resource) ?? 0;
  const isProbeDue = left > 0 || performance.now() - (probedMs.get(resource) ?? -Infinity) >= PROBE_INTERVAL_MS;
  repeats.set(resource, Math.max(0, left - 1));

  const [ofAnnouncement, ofDuplicate] = await Promise.all([
    mayAnnounce ? announce(ctx, addresses) : undefined,
    isProbeDue ? duplicateWarning(ctx, addresses) : undefined,
    left > 1 && schedule.recheck(REPEAT_INTERVAL_MS),
  ]);
  // The other host's answer for an IPv6 address has drawn the neighbours to it.
  if (mayAnnounce && ofDuplicate !== undefined) await announce(ctx, addresses);
  return ofDuplicate ?? ofAnnouncement;
}
