// Resource agent for virtual IPs (IPv4 and IPv6), with Linux `ip`. Needs root, or CAP_NET_ADMIN and CAP_NET_RAW.
//
// Addresses are announced at the start, and again after a link loss or when a node rejoins, because neighbour caches may be stale then. The following monitors
// repeat an IPv4 announcement, so that it spans seconds without delaying the start.

import {
  AgentError,
  type Context,
  Duration,
  defineResourceAgent,
  pollUntil,
  type ResourceReport,
  type ResourceState,
  Type,
} from "systole/sdk";
import { ADDRESSES_PATTERN, type Address, readAddresses } from "./addresses.ts";
import { addVersion6, announceVersion6, BURST, type Link, type Version6 } from "./announce.ts";
import { ARPING_PERMISSION, announceVersion4 } from "./arping.ts";
import { clusterLinksAmong, LINK_PERMISSIONS, linkOfOtherNode, linkWarning, noteFloating } from "./cluster-link.ts";
import { KERNEL_FILES, readFingerprint } from "./fingerprint.ts";
import { add, find, type Interface, readInterface } from "./interface.ts";
import { withLock } from "./lock.ts";
import { removeAddresses } from "./removal.ts";
import { type Claim, claimSource, releaseSource, sourcesOf } from "./source.ts";

/** The link and member state at the last announcement; see reannounceReason. */
const STATE_KEY = "announced";
/** By IP version: the warning while its last announcement has failed. */
const UNANNOUNCED_KEYS = { 4: "unannounced-4", 6: "unannounced-6" } as const;
/** The parameter `address` at the last stop that left the node's own address in place. */
const SPARED_KEY = "spared";
const REPEATS = 4;
const REPEAT_INTERVAL_MS = 1_000;
/** Soon, because the requests of a start may all be lost together. */
const FIRST_REPEAT_MS = 200;
/** By resource: the fast-path fingerprint at the last healthy monitor. A new process runs the full check first. */
const healthyFingerprints = new Map<string, string>();
/** By resource: how many monitors still have to repeat the announcement. */
const repeats = new Map<string, number>();

function ofVersion(addresses: readonly Address[], wanted: 4 | 6): readonly Address[] {
  return addresses.filter(({ version }) => version === wanted);
}

function presentOf(found: Interface | undefined, addresses: readonly Address[]): readonly Address[] {
  return addresses.filter((address) => find(found, address) !== undefined);
}

/** The problem with addresses of which at least one is present; undefined if there is none. */
function problemOf(found: Interface | undefined, addresses: readonly Address[], device: string): string | undefined {
  if (found?.up !== true) return `interface ${device} is down`;
  for (const address of addresses) {
    const present = find(found, address);
    if (present === undefined) return `${address.local} is no longer on ${device}`;
    if (present.tentative) return `${address.local} is in use by another machine (duplicate address detection)`;
  }
  return undefined;
}

interface Parameters {
  readonly address: string;
  readonly prefix?: number;
  readonly device: string;
  readonly source: boolean;
  readonly announceFor: number;
}

const permissions = {
  run: [
    "ip -j -s -s address show dev {device}",
    "ip address replace * dev {device} ...",
    "ip address del * dev {device}",
    "ip -4 route show dev {device}",
    "ip -4 route replace ...",
    "ip -6 route show dev {device}",
    "ip -6 route replace ...",
    ARPING_PERMISSION,
    "sysctl -q -w net.ipv4.conf.*.promote_secondaries=1",
    "sysctl -n net.ipv6.conf.*.accept_dad",
    "sysctl -q -w net.ipv6.conf.*.ndisc_notify=1 net.ipv6.conf.*.accept_dad=0",
    "sysctl -q -w net.ipv6.conf.*.accept_dad=*",
    LINK_PERMISSIONS.run,
  ],
  read: [...KERNEL_FILES, LINK_PERMISSIONS.read],
  attributes: [LINK_PERMISSIONS.attribute],
  cluster: true,
  schedule: true,
} as const;

type Ctx = Context<Parameters, typeof permissions>;

/** A stop and its read-back get only the parameters that are valid. Without these two nothing was added, and a failed stop would fence the node. */
function isIncomplete({ address, device }: Partial<Parameters>): boolean {
  return address === undefined || device === undefined;
}

async function onlineNodes({ cluster }: Pick<Ctx, "cluster">): Promise<string> {
  return (await cluster.nodes()).flatMap(({ name, online }) => (online ? [name] : [])).join(" ");
}

/**
 * Why the addresses must be announced again; undefined if not. Both arguments are `CARRIER_CHANGES|ONLINE NODES`. During a partition, another node may have
 * held the address.
 */
function reannounceReason(now: string, announced: string): string | undefined {
  const [[links, nodes = ""], [linksThen, nodesThen = ""]] = [now.split("|"), announced.split("|")];
  if (links !== linksThen) return "the link was lost meanwhile";
  const back = nodes.split(" ").filter((node) => !nodesThen.split(" ").includes(node));
  return back.length === 0 ? undefined : `${back.join(" and ")} came back into the cluster`;
}

/** A new IPv6 address needs a moment before it can be a source. Without a link it never can, which the route check reports. */
async function waitUntilUsable({ params, run, sleep }: Ctx, addresses: readonly Address[]): Promise<void> {
  if (addresses.length === 0) return;
  await pollUntil({ sleep }, { interval: 50, timeoutMs: 2_500 }, async () => {
    const found = await readInterface(run, params.device);
    return !addresses.some((address) => find(found, address)?.tentative);
  });
}

/** Runs `work` on the current interface state, while no other resource changes the source of its routes. */
function withRoutes<Result>({ params, run }: Ctx, work: (found: Interface) => Promise<Result>) {
  return withLock(`routes ${params.device}`, async () => {
    const found = await readInterface(run, params.device);
    return found && (await work(found));
  });
}

/** With `source`: resolves with a warning if outgoing connections do not use the addresses. */
async function keepSource(ctx: Ctx, addresses: readonly Address[], claim: Claim): Promise<string | undefined> {
  if (!ctx.params.source) return undefined;
  return await withRoutes(ctx, (found) => claimSource(ctx, found, addresses, claim));
}

function linkOf({ params, run }: Ctx): Link {
  return { run, device: params.device };
}

function version6({ params }: Ctx, all: readonly Address[], some = all): readonly Version6[] {
  const sources = params.source ? sourcesOf(all) : [];
  return ofVersion(some, 6).map((address) => ({ address, isSource: sources.includes(address) }));
}

/** Records the outcome of an announcement. Monitors report a failure and retry. */
async function noteAnnouncement(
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
  // The start waits for its read-back, which is not a recurring monitor.
  if (!isStale && (await schedule.intervalMs()) === 0) return;
  const hasFailed = async (version: 4 | 6) => (await state.get(UNANNOUNCED_KEYS[version])) !== undefined;
  if (isStale || (await hasFailed(6))) {
    await noteAnnouncement(ctx, 6, await announceVersion6(linkOf(ctx), version6(ctx, addresses)));
    if (params.source) await waitUntilUsable(ctx, ofVersion(addresses, 6));
    await keepSource(ctx, addresses, "repair");
  }
  const version4 = ofVersion(addresses, 4);
  const due = isStale ? 1 + REPEATS : (repeats.get(resource) ?? 0);
  repeats.delete(resource);
  if (version4.length === 0 || (due === 0 && !(await hasFailed(4)))) return;
  await noteAnnouncement(ctx, 4, await announceVersion4(ctx, version4, 1, 0));
  if (due <= 1) return;
  repeats.set(resource, due - 1);
  await schedule.recheck(REPEAT_INTERVAL_MS);
}

/** The full monitor: checks everything with `ip`, and sends due announcements. */
async function fullMonitor(
  ctx: Ctx,
  addresses: readonly Address[],
  nodes: string,
): Promise<ResourceState | ResourceReport> {
  const { log, params, run, schedule, state } = ctx;
  const { device } = params;
  const found = await readInterface(run, device);
  const present = presentOf(found, addresses);
  if (found === undefined || present.length === 0) return "stopped";
  const links = await clusterLinksAmong(ctx, present);
  if (links[0] !== undefined) {
    // Until a stop it counts as running: otherwise the cluster would start it on another node.
    const isStopped = links.length === present.length && (await state.get(SPARED_KEY)) === params.address;
    return isStopped ? "stopped" : { state: "running", degraded: linkWarning(links[0], ctx.node) };
  }
  const problem = problemOf(found, addresses, device);
  if (problem !== undefined) return { failed: problem };
  // Without a link, the announcement is postponed.
  if (found.carrier && found.hasNeighbours) {
    const now = `${found.carrierChanges}|${nodes}`;
    const announced = (await state.get(STATE_KEY)) ?? now;
    const why = reannounceReason(now, announced);
    if (now !== announced) await state.set(STATE_KEY, now);
    if (why !== undefined) log.info(`Announcing ${params.address} again on ${device}: ${why}.`);
    await announceDue(ctx, addresses, why !== undefined);
  }
  const ofSource = await keepSource(ctx, addresses, (await schedule.intervalMs()) === 0 ? "check" : "repair");
  const degraded = (await state.get(UNANNOUNCED_KEYS[4])) ?? (await state.get(UNANNOUNCED_KEYS[6])) ?? ofSource;
  return degraded === undefined ? "running" : { state: "running", degraded };
}

/** Removes the addresses from the routes and the interface. */
async function releaseAddresses(ctx: Ctx, found: Interface, addresses: readonly Address[]): Promise<void> {
  const { log, params, state } = ctx;
  const links = await clusterLinksAmong(ctx, presentOf(found, addresses));
  if (links[0] !== undefined) {
    log.warn(linkWarning(links[0], ctx.node));
    await state.set(SPARED_KEY, params.address);
  }
  const floating = addresses.filter((address) => !links.includes(address));
  if (params.source) await releaseSource(ctx, found, floating);
  await removeAddresses(ctx, params.device, found, floating);
}

export default defineResourceAgent({
  name: "ip-address",
  summary: "Virtual IPs (IPv4 and IPv6) on a network interface",
  parameters: Type.Object({
    address: Type.String({
      description: "IPv4 or IPv6 address, or several separated by spaces; each may have its prefix length (`/24`)",
      title: "one or more addresses, such as 192.0.2.10/24 or 2001:db8::10/64, IPv4 without leading zeros",
      pattern: ADDRESSES_PATTERN,
    }),
    prefix: Type.Optional(
      Type.Integer({
        description: "Prefix length of addresses that have none; without it that of a single host (32, 128)",
        minimum: 1,
        maximum: 128,
      }),
    ),
    device: Type.String({
      description: "Network interface, such as eth0",
      title: "the name of a network interface, such as eth0",
      pattern: "^[^\\s/-][^\\s/]{0,14}$",
    }),
    source: Type.Boolean({
      description:
        "Use the first IPv4 and the first IPv6 address as the source of outgoing connections through the interface",
      default: false,
    }),
    announceFor: Duration("The time over which the start spreads its first IPv4 announcements", { defaultMs: 0 }),
  }),
  permissions,
  timeouts: { monitor: "5s", start: "20s", stop: "20s" },
  async monitor(ctx) {
    const { fs, params, resource } = ctx;
    if (isIncomplete(params)) return "stopped";
    const addresses = readAddresses(params.address, params.prefix);
    // Requested together, so that the node wakes only once. That costs more than the reads themselves.
    const [nodes, quick] = await Promise.all([
      onlineNodes(ctx),
      params.source ? undefined : readFingerprint(fs, addresses, params.device),
    ]);
    const now = quick === undefined ? undefined : `${quick} ${nodes}`;
    if (now !== undefined && now === healthyFingerprints.get(resource)) return "running";
    const seen = await fullMonitor(ctx, addresses, nodes);
    if (seen === "running" && now !== undefined && !repeats.has(resource)) healthyFingerprints.set(resource, now);
    else healthyFingerprints.delete(resource);
    return seen;
  },
  async start(ctx) {
    const { params, resource, run, schedule, state } = ctx;
    const { device } = params;
    const addresses = readAddresses(params.address, params.prefix);
    // Concurrently, because clients wait for everything up to the first announcement.
    const [found, ofOtherNode, nodes] = await Promise.all([
      readInterface(run, device),
      linkOfOtherNode(ctx, addresses),
      onlineNodes(ctx),
    ]);
    if (found === undefined) throw new AgentError("arguments", `There is no interface ${device} on this node.`);
    if (!found.up)
      throw new AgentError("generic", `Interface ${device} is down: \`ip link set ${device} up\`, or repair its link.`);
    const [link] = await clusterLinksAmong(ctx, presentOf(found, addresses));
    const refusal = link === undefined ? ofOtherNode : linkWarning(link, ctx.node);
    if (refusal !== undefined) throw new AgentError("not-configured", refusal);
    noteFloating(addresses);
    healthyFingerprints.delete(resource);
    const missing = addresses.filter((address) => find(found, address) === undefined);
    const announced = found.hasNeighbours ? ofVersion(addresses, 4) : [];
    for (const address of ofVersion(missing, 4)) await add(run, address, device);
    const [problem4, problem6] = await Promise.all([
      announceVersion4(ctx, announced, BURST, params.announceFor),
      addVersion6(linkOf(ctx), version6(ctx, addresses, missing)),
    ]);
    await state.set(STATE_KEY, `${found.carrierChanges}|${nodes}`);
    if (params.source) await waitUntilUsable(ctx, ofVersion(missing, 6));
    await keepSource(ctx, addresses, "start");
    await noteAnnouncement(ctx, 6, found.hasNeighbours ? problem6 : undefined);
    await noteAnnouncement(ctx, 4, problem4);
    if (announced.length === 0) return;
    repeats.set(resource, REPEATS);
    await schedule.recheck(FIRST_REPEAT_MS);
  },
  async stop(ctx) {
    const { params, resource, run } = ctx;
    if (isIncomplete(params)) return;
    const addresses = readAddresses(params.address, params.prefix);
    healthyFingerprints.delete(resource);
    repeats.delete(resource);
    if (params.source) return await withRoutes(ctx, (found) => releaseAddresses(ctx, found, addresses));
    const found = await readInterface(run, params.device);
    if (found !== undefined) await releaseAddresses(ctx, found, addresses);
  },
});
