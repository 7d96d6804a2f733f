// Resource agent for virtual IPs (IPv4 and IPv6), with Linux `ip`. Needs root, or CAP_NET_ADMIN and CAP_NET_RAW.
//
// A lost carrier is no failure: the cluster decides whether another node is better (the meta attribute follow-carrier).

import {
  AgentError,
  defineResourceAgent,
  isAgentError,
  type PreflightResult,
  type ResourceReport,
  type ResourceState,
} from "systole/sdk";
import { type Address, ofVersion, readAddresses } from "./addresses.ts";
import { addVersion6, BURST, flagsOf } from "./announce.ts";
import {
  announcementWarning,
  isRepeating,
  isSetUp,
  keepAnnounced,
  noteAnnouncement,
  noteStart,
  noteStop,
  onlineNodes,
  version6,
} from "./announcements.ts";
import { announceVersion4 } from "./arping.ts";
import { clusterLinksAmong, linkOfOtherNode, linkWarning, noteFloating } from "./cluster-link.ts";
import { removeWithConnections } from "./connections.ts";
import { duplicateWarning, forgetDuplicates, isProbeDue, lookForDuplicates, solicit } from "./duplicates.ts";
import { readFingerprint } from "./fingerprint.ts";
import {
  add,
  find,
  type Interface,
  isSame,
  type Present,
  readInterface,
  remove,
  sysctl,
  sysctlName,
} from "./interface.ts";
import { type Configured, type Ctx, onDevice, parameters, permissions } from "./manifest.ts";
import { startRelay } from "./relay.ts";
import { releaseSource } from "./source.ts";
import { keepSource, waitUntilUsable, withRoutes } from "./source-upkeep.ts";
import { candidateDevices, onlyDevice, rememberedDevices } from "./subnet.ts";

/** State key: the parameter `address` at the last stop that left the node's own address in place (cluster-link.ts). */
const SPARED_KEY = "spared";
/** The first repeat of an announcement comes soon, because the start's packet may be lost. */
const FIRST_REPEAT_MS = 200;
/** By resource: the fast-path fingerprint at the last healthy monitor. A new process runs the full check first. */
const healthyFingerprints = new Map<string, string>();
/** The resources whose next monitor is a read-back: the one with which the node verifies a start or stop. */
const awaitsReadBack = new Set<string>();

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

/**
 * Whether `address` is missing. A stop and the monitor after it get only the parameters that are valid. Without an
 * address nothing was added, so both succeed: a failed stop would fence the node.
 */
function isIncomplete({ address }: Partial<Configured["params"]>): boolean {
  return address === undefined;
}

async function devicesOf(ctx: Configured, addresses: readonly Address[]): Promise<readonly string[]> {
  return ctx.params.device === undefined ? await rememberedDevices(ctx, addresses) : [ctx.params.device];
}

/**
 * Takes over addresses that something else has added. It sets up what a start would, but removes no address, so IPv6 is
 * not announced.
 */
async function adopt(ctx: Ctx, found: Interface, addresses: readonly Address[], nodes: string): Promise<void> {
  for (const entry of version6(ctx, addresses)) {
    // The address works without its flags, so a failure must not restart it.
    await add(ctx.run, find(found, entry.address) ?? entry.address, found.name, flagsOf(entry)).catch(
      (error: unknown) => {
        if (!isAgentError(error)) throw error;
        ctx.log.warn(error.message);
      },
    );
  }

  await keepSource(ctx, addresses, "start");
  await noteStart(ctx, found, nodes, found.hasNeighbours && ofVersion(addresses, 4).length > 0);
}

/**
 * Checks everything, and sends due announcements. At least one address is on the interface. `nodes`: the online nodes,
 * since one that rejoins makes an announcement due. A "link" is an address that the cluster itself communicates through
 * (cluster-link.ts).
 */
async function fullMonitor(
  ctx: Ctx,
  found: Interface,
  addresses: readonly Address[],
  nodes: string,
): Promise<ResourceState | ResourceReport> {
  const { params, resource, schedule, state } = ctx;
  const present = presentOf(found, addresses);
  const links = await clusterLinksAmong(ctx, present);
  if (links[0] !== undefined) {
    // The node's own address counts as running until a stop has been asked for. Otherwise the cluster would start it on
    // another node.
    const isStopped = links.length === present.length && (await state.get(SPARED_KEY)) === params.address;
    return isStopped ? "stopped" : { state: "running", degraded: linkWarning(links[0], ctx.node) };
  }

  const problem = problemOf(found, addresses, params.device);
  if (problem !== undefined) return { failed: problem };
  if (!found.carrier) {
    const degraded = `${params.device} has no carrier, so clients cannot reach the address. Check its cable and switch.`;
    return { state: "running", degraded };
  }

  const isRecurring = (await schedule.intervalMs()) > 0;
  // An unmanaged address that something else has added is left as it is.
  const mayChange = isRecurring && (!ctx.placement?.isUnmanaged || (await isSetUp(ctx)));
  if (mayChange && !(await isSetUp(ctx))) await adopt(ctx, found, addresses, nodes);
  if (found.hasNeighbours) await keepAnnounced(ctx, found, addresses, nodes);
  if (isRecurring) await lookForDuplicates(ctx, found.hasNeighbours ? addresses : [], isRepeating(resource));

  const ofSource = await keepSource(ctx, addresses, mayChange ? "repair" : "check");
  const [ofDuplicate, ofAnnouncement] = await Promise.all([duplicateWarning(ctx), announcementWarning(ctx)]);
  const degraded = ofDuplicate ?? ofAnnouncement ?? ofSource;
  return degraded === undefined ? "running" : { state: "running", degraded };
}

/**
 * Whether the addresses belong on this node now, so that a missing one may be added again. That is not known during and
 * right after a maintenance, when an administrator may have moved them, nor in a probe.
 */
async function isHolder(ctx: Configured, isReadBack: boolean): Promise<boolean> {
  const { cluster, node, placement, schedule } = ctx;
  if (placement?.isUnmanaged !== false || placement.wasUnmanaged || !(await isSetUp(ctx))) return false;
  if (isReadBack) return true;
  return (await schedule.intervalMs()) > 0 && (await cluster.instances()).some((one) => one.node === node);
}

/** systemd-networkd removes an address once per restart. More frequent removals than this have another cause. */
const RESTORATION_LIMIT = { count: 10, periodMs: 60_000 };
/**
 * Matches the state file of an interface that systemd-networkd manages, or has not classified yet. networkctl shows the
 * same, but needs D-Bus.
 */
const MANAGED = /^ADMIN_STATE=(pending|initialized|configuring|configured|failed)$/m;
/** By resource: when its addresses were added again. */
const restorationsMs = new Map<string, readonly number[]>();

function recentRestorationsMs(resource: string): readonly number[] {
  return (restorationsMs.get(resource) ?? []).filter((atMs) => performance.now() - atMs < RESTORATION_LIMIT.periodMs);
}

/**
 * Whether systemd-networkd is the likely reason why an address is missing on this interface. Whenever it configures an
 * interface, as when an upgrade of systemd restarts it, it removes the addresses that are not in its own files. That is
 * no failure of the node.
 */
async function isRemovedByNetworkd({ fs, resource }: Configured, { index }: Interface): Promise<boolean> {
  if (recentRestorationsMs(resource).length >= RESTORATION_LIMIT.count) return false;

  return MANAGED.test((await fs.readText(`/run/systemd/netif/links/${index}`)) ?? "");
}

function noteRestoration({ log, params, resource }: Configured, device: string): void {
  restorationsMs.set(resource, [...recentRestorationsMs(resource), performance.now()]);
  log.warn(
    `${params.address} was removed from ${device}, and has been added again. systemd-networkd manages that interface, and removes virtual IPs when it restarts. To prevent that, set KeepConfiguration=static in the section [Network] of the interface's .network file.`,
  );
}

/**
 * Reads the interface, after adding again what systemd-networkd has removed. Reporting that as a failure would restart
 * the dependent resources.
 */
async function readRestored(
  ctx: Configured,
  device: string,
  { addresses, nodes, isReadBack }: { addresses: readonly Address[]; nodes: string; isReadBack: boolean },
): Promise<Interface | undefined> {
  // Repeat, because systemd-networkd removes one address after the other.
  for (;;) {
    const found = await readInterface(ctx.run, device);
    if (found?.up !== true || presentOf(found, addresses).length === addresses.length) return found;
    if (!(await isHolder(ctx, isReadBack)) || !(await isRemovedByNetworkd(ctx, found))) return found;

    await addAddresses(onDevice(ctx, found.name), found, addresses, nodes);
    noteRestoration(ctx, found.name);
  }
}

async function monitor(ctx: Configured): Promise<ResourceState | ResourceReport> {
  const { fs, params, resource } = ctx;
  if (isIncomplete(params)) return "stopped";
  const addresses = readAddresses(params.address, params.prefix);

  // A move waits for the read-backs of the stop and the start, so these skip the fingerprint.
  const isReadBack = awaitsReadBack.delete(resource);
  // Requested together, so that the node wakes only once. That costs more than the reads themselves.
  const [nodes, fingerprint] = await Promise.all([
    onlineNodes(ctx),
    isReadBack || params.source || params.device === undefined
      ? undefined
      : readFingerprint(fs, addresses, params.device),
  ]);
  // Fast path: no program runs if the kernel's files (fingerprint.ts) and the online nodes are as they were at the last
  // healthy monitor.
  const now = fingerprint && `${fingerprint} ${nodes}`;
  if (now !== undefined && now === healthyFingerprints.get(resource) && !isProbeDue(resource)) return "running";
  healthyFingerprints.delete(resource);

  const [device] = await devicesOf(ctx, addresses);
  const found = device === undefined ? undefined : await readRestored(ctx, device, { addresses, nodes, isReadBack });
  if (found === undefined || presentOf(found, addresses).length === 0) return "stopped";

  const seen = await fullMonitor(onDevice(ctx, found.name), found, addresses, nodes);
  if (seen === "running" && now !== undefined && !isRepeating(resource) && (await isSetUp(ctx)))
    healthyFingerprints.set(resource, now);
  return seen;
}

/** Unlike the monitor, it announces nothing: that would draw the clients to this node. */
async function strayCheck(ctx: Configured): Promise<string | undefined> {
  if (isIncomplete(ctx.params)) return undefined;
  const addresses = readAddresses(ctx.params.address, ctx.params.prefix);

  for (const device of await devicesOf(ctx, addresses)) {
    const found = await readInterface(ctx.run, device);
    if (found === undefined) continue;

    // A stop spares the node's own address in the cluster.
    const present = presentOf(found, addresses);
    if (present.length > 0 && (await clusterLinksAmong(onDevice(ctx, found.name), present)).length === 0)
      return `${found.name} has ${present.map(({ local }) => local).join(", ")}.`;
  }
  return undefined;
}

async function usableInterface(ctx: Configured, addresses: readonly Address[]): Promise<Interface> {
  const device = onlyDevice(await devicesOf(ctx, addresses), ctx.params.address);
  const found = await readInterface(ctx.run, device);
  if (found === undefined) throw new AgentError("arguments", `There is no interface ${device} on this node.`);
  if (!found.up)
    throw new AgentError("generic", `Interface ${device} is down: \`ip link set ${device} up\`, or repair its link.`);
  return found;
}

async function addAddresses(ctx: Ctx, found: Interface, addresses: readonly Address[], nodes: string): Promise<void> {
  const { params, run, schedule } = ctx;
  const missing = addresses.filter((address) => find(found, address) === undefined);
  const announced = found.hasNeighbours ? ofVersion(addresses, 4) : [];
  // Normally one request per address: each runs a program, and the next resource waits for them. The monitors repeat
  // the announcement.
  const count = params.announceFor > 0 ? BURST : 1;

  for (const address of ofVersion(missing, 4)) await add(run, address, params.device);
  // The address matters more than the search for a duplicate.
  const solicited = solicit(ctx, found.hasNeighbours ? ofVersion(missing, 6) : []).catch(() => undefined);
  const [problem4, problem6] = await Promise.all([
    announceVersion4(ctx, announced, count, params.announceFor),
    addVersion6(ctx, version6(ctx, addresses, missing), solicited),
  ]);
  await noteStart(ctx, found, nodes, announced.length > 0);

  if (params.source) await waitUntilUsable(ctx, ofVersion(missing, 6));
  await keepSource(ctx, addresses, "start");
  await Promise.all([
    noteAnnouncement(ctx, 6, found.hasNeighbours ? problem6 : undefined),
    noteAnnouncement(ctx, 4, problem4),
    found.hasNeighbours && schedule.recheck(FIRST_REPEAT_MS),
  ]);
}

/**
 * Removes the addresses with the prefix lengths that they have on the interface, whatever is configured. With the first
 * IPv4 address of a network, the kernel removes all later ones of that network unless `promote_secondaries` is set.
 * Those must stay: they may belong to other resources or to the node.
 */
async function removeAddresses(ctx: Ctx, found: Interface, addresses: readonly Address[]): Promise<void> {
  const { run, log } = ctx;
  const { device, keepConnections, relayConnections } = ctx.params;
  const isOwn = (present: Present): boolean => addresses.some((address) => isSame(present, address));
  // The kernel lists an address before those that depend on it.
  const ownAddresses = found.addresses.filter(isOwn).reverse();
  const hasPrimary = ownAddresses.some(({ local, secondary }) => !local.includes(":") && !secondary);
  // The setting stays: another resource may be stopping at the same time.
  const problem = hasPrimary ? await sysctl(run, `${sysctlName(4, device, "promote_secondaries")}=1`) : undefined;

  if (relayConnections && found.hasNeighbours && found.carrier)
    for (const present of ownAddresses) if (!present.local.includes(":")) await startRelay(ctx, present);

  for (const present of ownAddresses)
    await (keepConnections ? remove(run, present, device) : removeWithConnections(ctx, present));
  if (problem === undefined) return;

  // `promote_secondaries` could not be set, so restore what the kernel has removed with them.
  const left = (await readInterface(run, device))?.addresses ?? [];
  const lost = found.addresses.filter((one) => one.secondary && !isOwn(one) && !left.some((kept) => isSame(kept, one)));
  for (const present of lost) {
    log.warn(`The kernel removed ${present.local} from ${device} too, so it is added again: ${problem}.`);
    await add(run, present, device);
  }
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
  await removeAddresses(ctx, found, floating);
}

async function interfaceProblem({ run }: Configured, device: string): Promise<string | undefined> {
  const found = await readInterface(run, device);
  if (found === undefined) return `There is no interface ${device}. Correct the parameter device, or leave it out.`;
  if (!found.up) return `Interface ${device} is down: \`ip link set ${device} up\`, or repair its link.`;
  return found.carrier ? undefined : `${device} has no carrier. Check its cable and switch.`;
}

/** Checks whether the addresses could be added on this node, and whether clients would then reach them. */
async function preflight(ctx: Configured): Promise<PreflightResult> {
  const { params, run } = ctx;
  const addresses = readAddresses(params.address, params.prefix);
  const refusal = await linkOfOtherNode(ctx, addresses);
  if (refusal !== undefined) return { notReady: refusal, cause: "local" };

  let candidates: readonly string[] = [];
  try {
    candidates = params.device === undefined ? await candidateDevices(run, addresses) : [params.device];
    const device = onlyDevice(candidates, params.address);
    const problem = await interfaceProblem(ctx, device);
    return problem === undefined ? "ready" : { notReady: problem, cause: "interface" };
  } catch (error) {
    if (!isAgentError(error) || error.code !== "arguments") throw error;
    // Another virtual IP may bring the subnet.
    return { notReady: error.message, cause: candidates.length === 0 ? "address" : "interface" };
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
  watch: async ({ params }) => readAddresses(params.address, params.prefix).map(({ local }) => ({ address: local })),
  preflight,
  strayCheck,
  async start(ctx) {
    const addresses = readAddresses(ctx.params.address, ctx.params.prefix);
    // Concurrently, because clients wait for everything up to the first announcement.
    const [found, ofOtherNode, nodes] = await Promise.all([
      usableInterface(ctx, addresses),
      linkOfOtherNode(ctx, addresses),
      onlineNodes(ctx),
      forgetDuplicates(ctx),
    ]);

    const [link] = await clusterLinksAmong(ctx, presentOf(found, addresses));
    const refusal = link === undefined ? ofOtherNode : linkWarning(link, ctx.node);
    if (refusal !== undefined) throw new AgentError("not-configured", refusal);

    noteFloating(addresses);
    awaitsReadBack.add(ctx.resource);
    await addAddresses(onDevice(ctx, found.name), found, addresses, nodes);
  },
  async stop(configured) {
    const { params, resource, run } = configured;
    if (isIncomplete(params)) return;
    const addresses = readAddresses(params.address, params.prefix);
    awaitsReadBack.add(resource);
    await noteStop(configured);

    for (const device of await devicesOf(configured, addresses)) {
      const found = await readInterface(run, device);
      if (found === undefined) continue;

      const ctx = onDevice(configured, found.name);
      if (params.source) await withRoutes(ctx, (current) => releaseAddresses(ctx, current, addresses));
      else await releaseAddresses(ctx, found, addresses);
    }
  },
});
