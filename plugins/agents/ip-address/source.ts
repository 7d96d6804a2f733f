// Applies the parameter `source`: makes the virtual IP the source address of the routes through its interface.
//
// A route has one source. If several resources want it, the first keeps the routes and the others wait. A route without
// the source is repaired or reported, but is never a failure: restarting the address would be an outage.
//
// The kernel drops a route together with its source address, so the routes are restored before the address is removed.
// Spares (spare-routes.ts) take over if someone else removes it.

import { isInSubnet, type NetworkInterface, type Route } from "systole/sdk";
import { type Address, find, versionOf } from "./addresses.ts";
import { type Ctx, reasonOf } from "./manifest.ts";
import { savedRoutes, saveRoutes } from "./saved-routes.ts";
import { isSpare, keepSpares, keyOf, servedBySpares } from "./spare-routes.ts";

const PROTOCOL = { kernel: 2, routerAdvertisement: 9 } as const;

/** By device and IP version: the address that owns the routes. */
const holders = new Map<string, string>();
/** By device: the last work on its routes. */
const queues = new Map<string, Promise<unknown>>();

/**
 * `start` sets the source of all routes, and so does the first `repair` of an adopted address. Later ones skip the
 * kernel's routes to networks that were added since. `check` changes nothing.
 */
export type Claim = "start" | "repair" | "check";

/** The first address of each version is the source. */
export function sourcesOf(addresses: readonly Address[]): readonly Address[] {
  return [4, 6].flatMap((wanted) => addresses.find(({ address }) => versionOf(address) === wanted) ?? []);
}

/** Whether it is the prefix route that the kernel adds with an address. */
export function isOfKernel({ protocol }: Route): boolean {
  return protocol === PROTOCOL.kernel;
}

const withSource = ({ source: _, ...route }: Route, source?: string): Route => (source ? { ...route, source } : route);

/**
 * The routes whose source can be set: no spares, no link-local ones, and none from router advertisements. Of several
 * with one key, the kernel uses and replaces only the first.
 */
function claimable(all: readonly Route[]): readonly Route[] {
  const first = new Map<string, Route>();
  for (const route of all) if (!isSpare(route) && !first.has(keyOf(route))) first.set(keyOf(route), route);
  return [...first.values()].filter(
    ({ destination, protocol }) => !/^(fe80:|ff)/.test(destination) && protocol !== PROTOCOL.routerAdvertisement,
  );
}

/**
 * The source that the kernel gives an IPv4 prefix route: the network's first address. It removes the route only if that
 * source is unchanged.
 */
function kernelSourceOf(route: Route, found: NetworkInterface): string | undefined {
  const [network = "", prefix] = route.destination.split("/");
  if (!isOfKernel(route) || versionOf(network) === 6) return undefined;
  return found.addresses.find((one) => !one.isSecondary && `${one.prefix}` === prefix && isInSubnet(network, one))
    ?.address;
}

/** Whether a kernel route has been given another source. */
function isClaimed(route: Route, found: NetworkInterface): boolean {
  if (!isOfKernel(route) || route.source === undefined) return false;
  const original = kernelSourceOf(route, found);
  return versionOf(route.destination) === 6 || (original !== undefined && route.source !== original);
}

/**
 * The routes of the address's version. With `restores`, it first puts back those that the kernel has dropped with the
 * address. That takes all of them at once, whereas an administrator deletes single ones, which stay deleted.
 */
async function routesOf({ network, params, state }: Ctx, address: string, restores: boolean) {
  const read = () => network.routes(params.device, versionOf(address));
  const all = await read();
  const missing = restores && all.some(isSpare) ? servedBySpares((await savedRoutes(state)) ?? [], all) : [];
  const isDropped = missing.some(isOfKernel) || all.every(({ source }) => source !== address);
  if (missing.length === 0 || !isDropped) return all;

  await network.replaceRoutes(params.device, missingOf(missing, all));
  return await read();
}

/** Runs `work` on the current state of the interface, while no other resource changes the source of its routes. */
export function withRoutes<Result>({ network, params }: Ctx, work: (found: NetworkInterface) => Promise<Result>) {
  const turn = async () => {
    const found = await network.read(params.device);
    return found && (await work(found));
  };
  const result = (queues.get(params.device) ?? Promise.resolve()).then(turn, turn);
  queues.set(params.device, result);
  return result;
}

/** Sets the source of the routes and saves their previous state. Resolves with a warning if some were not changed. */
export function claimSource(ctx: Ctx, addresses: readonly Address[], claim: Claim): Promise<string | undefined> {
  return withRoutes(ctx, async (found) => {
    const isAdopted = claim === "repair" && (await savedRoutes(ctx.state)) === undefined;
    let warning: string | undefined;
    for (const { address } of sourcesOf(addresses)) {
      const problem = await claimRoutes(ctx, found, address, isAdopted ? "start" : claim).catch(reasonOf);
      if (problem !== undefined)
        warning ??= `Not all connections through ${found.name} come from ${address}: ${problem.replace(/\.?$/, ".")}`;
    }
    return warning;
  });
}

async function claimRoutes(ctx: Ctx, found: NetworkInterface, address: string, claim: Claim) {
  const { log, network, state } = ctx;
  const all = await routesOf(ctx, address, claim !== "check");
  const routes = claimable(all);
  const slot = `${found.name} ${versionOf(address)}`;

  // A new process knows no holder, and decides by the routes alone.
  const holder = holders.get(slot);
  const isHeld = (route: Route) => isClaimed(route, found) || (holder !== undefined && route.source === holder);
  const owner = routes.find((route) => isHeld(route) && route.source !== address)?.source;
  if (owner !== undefined)
    return `${owner} was the source first, and stays it until it stops. Set source=true for only one address of an interface.`;
  const taken = new Set(routes.filter((route) => route.source === address).map(keyOf));
  if (claim !== "check" || taken.size > 0) holders.set(slot, address);

  const before = (await savedRoutes(state)) ?? [];
  const known = new Set(before.map(keyOf));
  const isWanted = (route: Route): boolean => claim === "start" || !isOfKernel(route) || known.has(keyOf(route));
  const wanted = routes.filter((route) => route.source !== address && isWanted(route));
  if (claim === "check") return wanted[0] && `the route to ${wanted[0].destination} has another source.`;

  // A deleted route is forgotten, so that no stop restores it.
  const kept = before.filter((route) => versionOf(route.destination) !== versionOf(address) || taken.has(keyOf(route)));
  const saved = [...kept, ...wanted];
  if (claim === "start" || wanted.length > 0 || kept.length < before.length) await saveRoutes(state, saved);
  if (versionOf(address) === 4)
    await keepSpares(ctx, all, { wanted: saved.filter((route) => versionOf(route.destination) === 4), former: before });
  if (wanted.length === 0) return undefined;

  const failures = await network.replaceRoutes(
    found.name,
    wanted.map((route) => withSource(route, address)),
  );
  const failed = new Set(failures.map(({ route }) => keyOf(route)));
  for (const route of claim === "repair" ? wanted : [])
    if (!failed.has(keyOf(route)))
      log.info(`The route to ${route.destination} was new or changed. It now has the source ${address}.`);
  return failures[0] && `the route to ${failures[0].route.destination} was not changed: ${failures[0].reason}`;
}

/** The missing IPv4 routes, direct ones first: a gateway needs the route to its network. */
function missingOf(before: readonly Route[], routes: readonly Route[]): readonly Route[] {
  const left = new Set(routes.map(keyOf));
  const lost = before.filter((route) => versionOf(route.destination) === 4 && !left.has(keyOf(route)));
  return [...lost.filter(({ gateway }) => !gateway), ...lost.filter(({ gateway }) => gateway)];
}

async function restoreRoutes(ctx: Ctx, found: NetworkInterface, source: Address, before: readonly Route[]) {
  const { log, network } = ctx;
  const routes = claimable(await routesOf(ctx, source.address, true));
  // The kernel drops no IPv6 routes. An interface that is down has no routes and accepts none.
  const isDropped = versionOf(source.address) === 4 && found.isUp && find(found, source) === undefined;
  const ours = [
    ...routes.filter((route) => route.source === source.address),
    ...(isDropped ? missingOf(before, routes) : []),
  ];

  // A kernel route gets the source that the kernel would give it, and any other the one that it had before.
  const sources = new Map(before.map((route) => [keyOf(route), route.source]));
  const restored = ours.map((route) => withSource(route, kernelSourceOf(route, found) ?? sources.get(keyOf(route))));
  // If the kernel has added the route again meanwhile, ours goes with the address.
  const failures = (await network.replaceRoutes(found.name, restored)).filter(
    ({ systemCode }) => systemCode !== "EEXIST",
  );
  if (failures.length === 0) return;

  // The former source address may be gone by now. Without a source, the kernel chooses one.
  for (const { route, reason } of await network.replaceRoutes(
    found.name,
    failures.map(({ route }) => withSource(route)),
  ))
    log.warn(`The route to ${route.destination} was not restored, and may be lost: ${reason}.`);
}

/**
 * Restores the routes, including those that the kernel dropped because the address was removed manually. A failure is
 * only a warning, because a failed stop would fence the node.
 */
export async function releaseSource(ctx: Ctx, found: NetworkInterface, addresses: readonly Address[]): Promise<void> {
  const before = (await savedRoutes(ctx.state)) ?? [];
  for (const source of sourcesOf(addresses)) {
    const slot = `${found.name} ${versionOf(source.address)}`;
    if (holders.get(slot) === source.address) holders.delete(slot);
    const restore = async (): Promise<void> => {
      await restoreRoutes(ctx, found, source, before);
      if (versionOf(source.address) === 4)
        await keepSpares(ctx, await ctx.network.routes(found.name, 4), { wanted: [], former: before });
    };
    await restore().catch((error: unknown) =>
      ctx.log.warn(
        `The routes with the source ${source.address} were not restored, and may be lost. ${reasonOf(error)}`,
      ),
    );
  }
  await saveRoutes(ctx.state, undefined);
}
