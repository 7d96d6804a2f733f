// Makes the virtual IP the source address (`src`) of the routes through its interface.
//
// A route has one source. If several resources want it, the first keeps the routes and the others wait. A route without
// the source is repaired or reported, but is never a failure: restarting the address would be an outage.
//
// The kernel drops a route together with its source address, so the routes are restored before the address is removed.

import { isAgentError, type State } from "systole/sdk";
import type { Address } from "./addresses.ts";
import { find, type Interface } from "./interface.ts";
import type { Ctx } from "./manifest.ts";
import {
  comesFrom,
  isOfKernel,
  kernelSourceOf,
  keyOf,
  type Route,
  routesOf,
  sourceOf,
  versionOf,
  writeRoute,
} from "./routes.ts";

/** State key: the routes as they were before the resource changed their source. */
const STATE_KEY = "routes";
/** With less time left in a call, the remaining routes wait for the next monitor. */
const RESERVE_MS = 2_000;

/** By device and IP version: the address that owns the routes. */
const holders = new Map<string, string>();

/**
 * `start` sets the source of all routes. `repair` skips the kernel's routes to networks that were added since the
 * start. `check` changes nothing.
 */
export type Claim = "start" | "repair" | "check";

/** The first address of each version is the source. */
export function sourcesOf(addresses: readonly Address[]): readonly Address[] {
  const first = ([4, 6] as const).map((wanted) => addresses.find(({ version }) => version === wanted));
  return first.filter((one) => one !== undefined);
}

/** Whether a kernel route has been given another source. */
function isClaimed(route: Route, found: Interface): boolean {
  if (!isOfKernel(route) || sourceOf(route) === undefined) return false;
  const original = kernelSourceOf(route, found);
  return versionOf(route) === 6 || (original !== undefined && !comesFrom(route, original));
}

/** Another address that owns the routes. A new process knows no holder, and decides by the routes alone. */
function otherOwner(routes: readonly Route[], found: Interface, holder: string | undefined, ownAddress: string) {
  const isHeld = (route: Route) => isClaimed(route, found) || (holder !== undefined && comesFrom(route, holder));
  const foreign = routes.find((route) => isHeld(route) && !comesFrom(route, ownAddress));
  return foreign && sourceOf(foreign);
}

/** Sets the source of the routes and records their previous state. Resolves with a warning if some were not changed. */
export async function claimSource(
  ctx: Ctx,
  found: Interface,
  addresses: readonly Address[],
  claim: Claim,
): Promise<string | undefined> {
  let warning: string | undefined;
  for (const address of sourcesOf(addresses)) {
    const problem = await claimRoutes(ctx, found, address, claim).catch((error: unknown) => {
      if (!isAgentError(error)) throw error;
      return error.message;
    });
    if (problem !== undefined)
      warning ??= `Not all connections through ${ctx.params.device} come from ${address.local}: ${problem.replace(/\.?$/, ".")}`;
  }
  return warning;
}

async function claimRoutes(
  { log, params: { device }, remainingMs, run, state }: Ctx,
  found: Interface,
  { local, version }: Address,
  claim: Claim,
): Promise<string | undefined> {
  const routes = await routesOf(run, device, version);
  const owner = otherOwner(routes, found, holders.get(`${device} ${version}`), local);
  if (owner !== undefined)
    return `${owner} was the source first, and stays it until it stops. Set source=true for only one address of an interface.`;
  if (claim !== "check" || routes.some((route) => comesFrom(route, local))) holders.set(`${device} ${version}`, local);

  const before = await savedRoutes(state);
  const known = new Set(before.map(keyOf));
  const isWanted = (route: Route): boolean => claim === "start" || !isOfKernel(route) || known.has(keyOf(route));
  const wanted = routes.filter((route) => !comesFrom(route, local) && isWanted(route));
  // The first token of a route is its destination.
  if (claim === "check") return wanted[0] && `the route to ${wanted[0][0]} has another source.`;

  // A deleted route is forgotten, so that no stop restores it.
  const taken = new Set(routes.filter((route) => comesFrom(route, local)).map(keyOf));
  const kept = before.filter((route) => versionOf(route) !== version || taken.has(keyOf(route)));
  if (wanted.length > 0 || kept.length < before.length)
    await state.set(STATE_KEY, JSON.stringify([...kept, ...wanted]));

  let problem: string | undefined;
  for (const route of wanted) {
    const failure = remainingMs() < RESERVE_MS ? "no time was left" : await writeRoute(run, device, route, local);
    if (failure !== undefined) problem ??= `the route to ${route[0]} was not changed: ${failure}`;
    else if (claim === "repair")
      log.info(`The route to ${route[0]} was new or changed. It now has the source ${local}.`);
  }
  return problem;
}

/**
 * Restores the routes, including those that the kernel dropped because the address was removed manually. A failure is
 * only a warning, because a failed stop would fence the node.
 */
export async function releaseSource(ctx: Ctx, found: Interface, addresses: readonly Address[]): Promise<void> {
  const { log, params, run, state } = ctx;
  const { device } = params;
  const before = await savedRoutes(state);
  for (const address of sourcesOf(addresses)) {
    const { local, version } = address;
    if (holders.get(`${device} ${version}`) === local) holders.delete(`${device} ${version}`);
    const routes = await routesOf(run, device, version);
    // The kernel drops no IPv6 routes. An interface that is down has no routes and accepts none.
    const isDropped = version === 4 && found.up && find(found, address) === undefined;
    const lost = isDropped ? missingOf(before, routes) : [];
    for (const route of [...routes.filter((one) => comesFrom(one, local)), ...lost]) {
      const known = before.find((one) => keyOf(one) === keyOf(route));
      // A kernel route gets the source that the kernel would give it, and any other the one that it had before.
      const source = kernelSourceOf(route, found) ?? (known && sourceOf(known));
      let problem = await writeRoute(run, device, route, source);
      // The former source address may be gone by now. Without a source, the kernel chooses one.
      if (problem !== undefined && source !== undefined) problem = await writeRoute(run, device, route, undefined);
      if (problem !== undefined) log.warn(`The route to ${route[0]} was not restored, and may be lost: ${problem}`);
    }
  }
  await state.remove(STATE_KEY);
}

/** The missing IPv4 routes, direct ones first: a gateway needs the route to its network. */
function missingOf(before: readonly Route[], routes: readonly Route[]): readonly Route[] {
  const left = new Set(routes.map(keyOf));
  const lost = before.filter((route) => versionOf(route) === 4 && !left.has(keyOf(route)));
  return [...lost.filter((route) => !route.includes("via")), ...lost.filter((route) => route.includes("via"))];
}

async function savedRoutes(state: State): Promise<readonly Route[]> {
  const read: unknown = JSON.parse((await state.get(STATE_KEY)) ?? "[]");
  return Array.isArray(read) ? read.filter(Array.isArray).map((route) => route.map(String)) : [];
}
