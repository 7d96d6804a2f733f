// Keeps a node connected when its virtual IP is removed by hand, also while no monitor runs.
//
// The kernel drops an IPv4 route together with its source address. So each route that has been given the virtual IP as
// its source has a spare: the route as it was before, with the next higher metric.

import type { Route } from "systole/sdk";
import type { Ctx } from "./manifest.ts";

/** A number that no routing daemon has registered, which marks a spare. */
const SPARE_PROTOCOL = 83;

export const keyOf = ({ destination, metric, typeOfService = 0 }: Route): string =>
  `${destination} ${metric} ${typeOfService}`;

export function isSpare({ protocol }: Route): boolean {
  return protocol === SPARE_PROTOCOL;
}

function spareOf(route: Route): Route {
  return { ...route, metric: route.metric + 1, protocol: SPARE_PROTOCOL };
}

function contentOf(route: Route): string {
  return [keyOf(route), route.gateway, route.source, route.settings].join();
}

/** Those of the saved routes that are missing, while their spare is there. */
export function servedBySpares(saved: readonly Route[], present: readonly Route[]): readonly Route[] {
  const spares = new Set(present.filter(isSpare).map(keyOf));
  const keys = new Set(present.map(keyOf));
  return saved.filter((route) => !keys.has(keyOf(route)) && spares.has(keyOf(spareOf(route))));
}

/**
 * Gives each of the `wanted` IPv4 routes a spare, unless another route has that metric. Removes the other spares of the
 * `former` routes. `present`: all IPv4 routes of the interface.
 */
export async function keepSpares(
  { network, params }: Ctx,
  present: readonly Route[],
  { wanted, former }: { readonly wanted: readonly Route[]; readonly former: readonly Route[] },
): Promise<void> {
  const taken = new Set(present.filter((route) => !isSpare(route)).map(keyOf));
  const known = new Set(present.filter(isSpare).map(contentOf));
  const spares = wanted.map(spareOf).filter((spare) => !taken.has(keyOf(spare)));
  const added = spares.filter((spare) => !known.has(contentOf(spare)));

  const outdated = new Set(former.map(spareOf).map(keyOf));
  for (const spare of spares) outdated.delete(keyOf(spare));
  const removed = present.filter((route) => isSpare(route) && outdated.has(keyOf(route)));

  // The address works without spares, so a failure is not reported.
  if (added.length + removed.length > 0) await network.replaceRoutes(params.device, added, removed);
}
