// Decides when a virtual IP is announced to its neighbours: at the start, and again after a link loss or when a node
// rejoins, because neighbour caches may be stale then. The following monitors repeat an IPv4 announcement, so that it
// spans seconds without delaying the start.

import { type Address, ofVersion } from "./addresses.ts";
import { announceVersion6, type Version6 } from "./announce.ts";
import { announceVersion4 } from "./arping.ts";
import type { Interface } from "./interface.ts";
import type { Ctx } from "./manifest.ts";
import { sourcesOf } from "./source.ts";
import { keepSource, waitUntilUsable } from "./source-upkeep.ts";

/**
 * State key: the link's count of carrier changes and the online nodes, as of the last announcement. Empty after a stop.
 */
const STATE_KEY = "announced";
/** State keys by IP version: the warning, for as long as the last announcement has failed. */
const UNANNOUNCED_KEYS = { 4: "unannounced-4", 6: "unannounced-6" } as const;
const REPEATS = 4;
const REPEAT_INTERVAL_MS = 1_000;
/** By resource: how many monitors still have to repeat the announcement. */
const repeats = new Map<string, number>();

export function isRepeating(resource: string): boolean {
  return repeats.has(resource);
}

export async function noteStop({ resource, state }: Pick<Ctx, "resource" | "state">): Promise<void> {
  repeats.delete(resource);
  // Lazily, so that a move does not wait for the disk.
  if (await isSetUp({ state })) await state.set(STATE_KEY, "", { lazy: true });
}

/** Whether the agent has started or adopted the addresses. False for addresses that something else has added. */
export async function isSetUp({ state }: Pick<Ctx, "state">): Promise<boolean> {
  return Boolean(await state.get(STATE_KEY));
}

export async function onlineNodes({ cluster }: Pick<Ctx, "cluster">): Promise<string> {
  return (await cluster.nodes()).flatMap(({ name, online }) => (online ? [name] : [])).join(" ");
}

/**
 * Why the addresses must be announced again; undefined if not. Both arguments are `CARRIER_CHANGES|ONLINE NODES`.
 * During a partition, another node may have held the address.
 */
function reannounceReason(now: string, announced: string): string | undefined {
  const [[links, nodes = ""], [linksThen, nodesThen = ""]] = [now.split("|"), announced.split("|")];
  if (links !== linksThen) return "the link was lost meanwhile";
  const back = nodes.split(" ").filter((node) => !nodesThen.split(" ").includes(node));
  return back.length === 0 ? undefined : `${back.join(" and ")} rejoined the cluster`;
}

/** The IPv6 addresses among `some`, each with whether it is the source address among `all`. */
export function version6({ params }: Ctx, all: readonly Address[], some = all): readonly Version6[] {
  const sources = params.source ? sourcesOf(all) : [];
  return ofVersion(some, 6).map((address) => ({ address, isSource: sources.includes(address) }));
}

/** Records the outcome of an announcement. Monitors report a failure and retry. */
export async function noteAnnouncement(
  { log, params, state }: Ctx,
  version: 4 | 6,
  problem: string | undefined,
): Promise<void> {
  const key = UNANNOUNCED_KEYS[version];
  const warning =
    problem &&
    `The IPv${version} address is not announced on ${params.device}, so neighbours may still send to its previous node: ${problem}.`;
  if (warning === (await state.get(key))) return;
  if (warning === undefined) return await state.remove(key);
  log.warn(warning);
  await state.set(key, warning);
}

/** Sends the announcements that are due in a monitor: all if `isStale`, otherwise repeats and retries. */
async function announceDue(ctx: Ctx, addresses: readonly Address[], isStale: boolean): Promise<void> {
  const { params, resource, schedule, state } = ctx;
  // The interval 0 marks a single monitor, such as the one that verifies a start. The start waits for it, so it sends
  // no repeats.
  if (!isStale && (await schedule.intervalMs()) === 0) return;

  const hasFailed = async (version: 4 | 6) => (await state.get(UNANNOUNCED_KEYS[version])) !== undefined;
  if (isStale || (await hasFailed(6))) {
    await noteAnnouncement(ctx, 6, await announceVersion6(ctx, version6(ctx, addresses)));
    if (params.source) await waitUntilUsable(ctx, ofVersion(addresses, 6));
    await keepSource(ctx, addresses, "repair");
  }

  const version4 = ofVersion(addresses, 4);
  const due = isStale ? 1 + REPEATS : (repeats.get(resource) ?? 0);
  repeats.delete(resource);
  if (version4.length === 0 || (due === 0 && !(await hasFailed(4)))) return;
  // One request per address, at once.
  await noteAnnouncement(ctx, 4, await announceVersion4(ctx, version4, 1, 0));
  if (due <= 1) return;
  repeats.set(resource, due - 1);
  await schedule.recheck(REPEAT_INTERVAL_MS);
}

/** Records the announcement of a start. `isRepeated`: the next monitors are to repeat it, as they do for IPv4. */
export async function noteStart(
  { resource, state }: Ctx,
  found: Interface,
  nodes: string,
  isRepeated: boolean,
): Promise<void> {
  await state.set(STATE_KEY, `${found.carrierChanges}|${nodes}`);
  if (isRepeated) repeats.set(resource, REPEATS);
}

/** Sends the announcements that are due. Called by the monitor, for an interface with a carrier and neighbours. */
export async function keepAnnounced(
  ctx: Ctx,
  found: Interface,
  addresses: readonly Address[],
  nodes: string,
): Promise<void> {
  const { log, params, state } = ctx;
  const now = `${found.carrierChanges}|${nodes}`;
  const announced = (await state.get(STATE_KEY)) || now;
  if (now !== announced) await state.set(STATE_KEY, now);

  const why = reannounceReason(now, announced);
  if (why !== undefined) log.info(`Announcing ${params.address} again on ${params.device}: ${why}.`);
  await announceDue(ctx, addresses, why !== undefined);
}

export async function announcementWarning({ state }: Ctx): Promise<string | undefined> {
  return (await state.get(UNANNOUNCED_KEYS[4])) ?? (await state.get(UNANNOUNCED_KEYS[6]));
}
