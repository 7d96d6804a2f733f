// Resource agent for virtual IPs (IPv4 and IPv6). Needs root, or CAP_NET_ADMIN and CAP_NET_RAW.
//
// A lost carrier is no failure: the cluster decides whether another node is better (the meta attribute follow-carrier).

import {
  AgentError,
  defineResourceAgent,
  isAgentError,
  type NetworkInterface,
  type PreflightResult,
  type ResourceReport,
  type ResourceState,
} from "systole/sdk";
import { type Address, find, isSame, presentOf, readAddresses, textsOf, versionOf } from "./addresses.ts";
import { clusterLinksAmong, linkOfOtherNode, linkWarning, noteFloating } from "./cluster-link.ts";
import { type Configured, type Ctx, onDevice, parameters, permissions, reasonOf } from "./manifest.ts";
import { announce, announcementWarning, keepReachable, repeatSoon } from "./neighbours.ts";
import { isRemovedByNetworkd, noteRestoration } from "./networkd.ts";
import { keepPrecedence, wantedOn } from "./precedence.ts";
import { startRelay } from "./relay.ts";
import { claimSource, releaseSource, withRoutes } from "./source.ts";
import { candidates, interfacesOf, onlyInterface } from "./subnet.ts";
import { typoIn } from "./typos.ts";

/** State key: the parameter `address` at the last stop that left the node's own address in place (cluster-link.ts). */
const SPARED_KEY = "spared";
/** Announcements per start, because any packet may be lost. */
const BURST = 3;
/** The first monitor that repeats the announcement comes soon. */
const FIRST_REPEAT_MS = 200;
/** By resource: a start until the monitor that verifies it (the read-back), and a stop until the address runs again. */
const lastOperations = new Map<string, "start" | "stop">();

/** What a monitor may do besides reading. */
interface Standing {
  readonly isRecurring: boolean;
  /** The addresses belong on this node now, and the resource is managed. Never in a probe. */
  readonly isHolder: boolean;
}

/** The problem with addresses of which at least one is present; undefined if there is none. */
function problemOf(found: NetworkInterface, addresses: readonly Address[]): string | undefined {
  if (!found.isUp) return `interface ${found.name} is down`;
  for (const one of addresses) {
    const present = find(found, one);
    if (present === undefined) return `${one.address} is no longer on ${found.name}`;
    if (present.isTentative) return `${one.address} is in use by another machine (duplicate address detection)`;
  }
  return undefined;
}

const downText = ({ name }: NetworkInterface) =>
  `Interface ${name} is down: \`ip link set ${name} up\`, or repair its link.`;

/**
 * Whether `address` is missing. A stop and the monitor after it get only the parameters that are valid. Without an
 * address nothing was added, so both succeed: a failed stop would fence the node.
 */
function isIncomplete({ address }: Partial<Configured["params"]>): boolean {
  return address === undefined;
}

/** Adds the addresses, and announces them in the same request, because clients wait for that. */
async function addAddresses(ctx: Ctx, found: NetworkInterface, addresses: readonly Address[]): Promise<void> {
  const { log, network, params, placement, resource, schedule } = ctx;
  const mayAnnounce = found.hasNeighbours && !placement?.lacksQuorum;
  const reason = await network.add(found.name, wantedOn(ctx, found, addresses), { announce: mayAnnounce });
  if (reason !== undefined) log.warn(announcementWarning(reason));
  if (params.source) await claimSource(ctx, addresses, "start");
  if (!mayAnnounce) return;

  repeatSoon(resource);
  const repeats = Array.from({ length: BURST - 1 }, async (_, round) => {
    if (params.announceFor > 0) await ctx.sleep(((round + 1) * params.announceFor) / BURST);
    await announce(ctx, addresses);
  });
  await Promise.all([...repeats, schedule.recheck(FIRST_REPEAT_MS)]);
}

/**
 * Adds again what systemd-networkd has removed, and resolves with the interface. Reporting that as a failure would
 * restart the dependent resources.
 */
async function restore(ctx: Ctx, first: NetworkInterface, addresses: readonly Address[]) {
  let found: NetworkInterface | undefined = first;
  // Repeat, because systemd-networkd removes one address after the other.
  while (
    found?.isUp &&
    presentOf(found, addresses).length < addresses.length &&
    (await isRemovedByNetworkd(ctx, found))
  ) {
    await addAddresses(ctx, found, addresses);
    noteRestoration(ctx, found.name);
    found = await ctx.network.read(found.name);
  }
  return found;
}

/**
 * At least one address is on the interface. A "link" is an address that the cluster itself communicates through
 * (cluster-link.ts).
 */
async function monitorPresent(
  ctx: Ctx,
  found: NetworkInterface,
  addresses: readonly Address[],
  { isRecurring, isHolder }: Standing,
): Promise<ResourceState | ResourceReport> {
  const { log, params, placement, resource, state } = ctx;
  const present = presentOf(found, addresses);
  const links = await clusterLinksAmong(ctx, present);
  if (links[0] !== undefined) {
    // The node's own address counts as running until a stop has been asked for. Otherwise the cluster would start it on
    // another node.
    const isStopped = links.length === present.length && (await state.get(SPARED_KEY)) === params.address;
    return isStopped ? "stopped" : { state: "running", degraded: linkWarning(links[0], ctx.node) };
  }

  const problem = problemOf(found, addresses);
  if (problem !== undefined) return { failed: problem };
  if (isHolder) lastOperations.delete(resource);
  if (!found.hasCarrier) {
    repeatSoon(resource);
    const degraded = `${found.name} has no carrier, so clients cannot reach the address. Check its cable and switch.`;
    return { state: "running", degraded };
  }

  const mayChange = isRecurring && !placement?.isUnmanaged;
  // The address works without this, so a failure must not restart it.
  if (mayChange) await keepPrecedence(ctx, found, addresses).catch((error: unknown) => log.warn(reasonOf(error)));
  const [ofNeighbours, ofSource] = await Promise.all([
    isRecurring && found.hasNeighbours && keepReachable(ctx, addresses, isHolder && !placement?.lacksQuorum),
    params.source && claimSource(ctx, addresses, mayChange ? "repair" : "check"),
  ]);
  const degraded = ofNeighbours || ofSource;
  return degraded ? { state: "running", degraded } : "running";
}

async function monitor(configured: Configured): Promise<ResourceState | ResourceReport> {
  const { cluster, node, params, placement, resource, schedule } = configured;
  if (isIncomplete(params)) return "stopped";
  const addresses = readAddresses(params.address, params.prefix);
  const isReadBack = lastOperations.get(resource) === "start" && lastOperations.delete(resource);

  // Requested together, so that the node wakes only once.
  const [[first], intervalMs] = await Promise.all([interfacesOf(configured, addresses), schedule.intervalMs()]);
  if (first === undefined) return "stopped";
  const ctx = onDevice(configured, first.name);
  const isRecurring = intervalMs > 0;
  // A recurring monitor may also check that the resource is stopped.
  const isListed = async () => (await cluster.instances()).some((one) => one.node === node);
  const isHolder = !placement?.isUnmanaged && (isRecurring ? await isListed() : isReadBack);

  // Right after a maintenance, an administrator may have moved the addresses.
  const mayRestore = isHolder && !placement?.wasUnmanaged && lastOperations.get(resource) !== "stop";
  const found = mayRestore ? await restore(ctx, first, addresses) : first;
  if (found === undefined || presentOf(found, addresses).length === 0) return "stopped";

  // A probe may have found an address that was moved by hand, of which the neighbours know nothing.
  if (!isRecurring && !isReadBack && !placement?.isUnmanaged) {
    repeatSoon(resource);
    await schedule.recheck(FIRST_REPEAT_MS);
  }
  return await monitorPresent(ctx, found, addresses, { isRecurring, isHolder });
}

/** Unlike the monitor, it announces nothing: that would draw the clients to this node. */
async function strayCheck(ctx: Configured): Promise<string | undefined> {
  if (isIncomplete(ctx.params)) return undefined;
  const addresses = readAddresses(ctx.params.address, ctx.params.prefix);

  for (const found of await interfacesOf(ctx, addresses)) {
    // A stop spares the node's own address in the cluster.
    const present = presentOf(found, addresses);
    if (present.length > 0 && (await clusterLinksAmong(ctx, present)).length === 0)
      return `${found.name} has ${textsOf(present).join(", ")}.`;
  }
  return undefined;
}

/** Removes the addresses from the routes and the interface. */
async function releaseAddresses(ctx: Ctx, found: NetworkInterface, addresses: readonly Address[]): Promise<void> {
  const { log, network, params, state } = ctx;
  const links = await clusterLinksAmong(ctx, presentOf(found, addresses));
  if (links[0] !== undefined) {
    log.warn(linkWarning(links[0], ctx.node));
    await state.set(SPARED_KEY, params.address);
  }
  const floating = addresses.filter((address) => !links.some((link) => isSame(link, address)));
  if (params.source) await releaseSource(ctx, found, floating);

  const present = textsOf(presentOf(found, floating));
  if (present.length === 0) return;
  if (params.relayConnections && found.hasNeighbours && found.hasCarrier)
    for (const address of present) if (versionOf(address) === 4) await startRelay(ctx, address);

  const reason = await network.remove(found.name, present, { resetConnections: !params.keepConnections });
  if (reason !== undefined)
    log.warn(`Connections of ${present.join(", ")} stay open, so their clients may hang. ${reason}`);
}

/** Checks whether the addresses could be added on this node, and whether clients would then reach them. */
async function preflight(ctx: Configured): Promise<PreflightResult> {
  const { params } = ctx;
  const addresses = readAddresses(params.address, params.prefix);
  const refusal = typoIn(addresses) ?? (await linkOfOtherNode(ctx, addresses));
  if (refusal !== undefined) return { notReady: refusal, cause: "local" };

  const all = await candidates(ctx, addresses);
  if (all.length === 0 && params.device !== undefined) {
    const notReady = `There is no interface ${params.device}. Correct the parameter device, or leave it out.`;
    return { notReady, cause: "interface" };
  }
  try {
    const found = onlyInterface(all, params);
    const notReady = found.isUp ? `${found.name} has no carrier. Check its cable and switch.` : downText(found);
    return found.hasCarrier ? "ready" : { notReady, cause: "interface" };
  } catch (error) {
    if (!isAgentError(error)) throw error;
    // Another virtual IP may bring the subnet.
    return { notReady: error.message, cause: all.length === 0 ? "address" : "interface" };
  }
}

export default defineResourceAgent({
  name: "ip-address",
  summary: "Virtual IPs (IPv4 and IPv6) on a network interface",
  traits: { stateless: true, supplies: "address", addressParameter: "address", interfaceParameter: "device" },
  parameters,
  permissions,
  timeouts: { monitor: "5s", start: "20s", stop: "20s" },
  monitor,
  watch: async ({ params }) => readAddresses(params.address, params.prefix).map(({ address }) => ({ address })),
  preflight,
  strayCheck,
  async start(ctx) {
    const addresses = readAddresses(ctx.params.address, ctx.params.prefix);
    // Concurrently, because clients wait for everything up to the first announcement.
    const [all, ofOtherNode] = await Promise.all([interfacesOf(ctx, addresses), linkOfOtherNode(ctx, addresses)]);
    const found = onlyInterface(all, ctx.params);
    if (!found.isUp) throw new AgentError("generic", downText(found));

    const [link] = await clusterLinksAmong(ctx, presentOf(found, addresses));
    const refusal = link === undefined ? (typoIn(addresses) ?? ofOtherNode) : linkWarning(link, ctx.node);
    if (refusal !== undefined) throw new AgentError("not-configured", refusal);

    noteFloating(addresses);
    lastOperations.set(ctx.resource, "start");
    await addAddresses(onDevice(ctx, found.name), found, addresses);
  },
  async stop(configured) {
    const { params, resource } = configured;
    if (isIncomplete(params)) return;
    const addresses = readAddresses(params.address, params.prefix);
    lastOperations.set(resource, "stop");

    for (const found of await interfacesOf(configured, addresses)) {
      const ctx = onDevice(configured, found.name);
      if (params.source) await withRoutes(ctx, (current) => releaseAddresses(ctx, current, addresses));
      else await releaseAddresses(ctx, found, addresses);
    }
  },
});
