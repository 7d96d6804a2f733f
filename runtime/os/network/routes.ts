// Reads and writes the routes of an interface in the main table.
//
// Sources: rtnetlink(7), linux/rtnetlink.h.

import { constants } from "node:os";
import type { Route, RouteFailure } from "../../../sdk/network.ts";
import { shortestAddress } from "../../../sdk/standard/net/addresses.ts";
import { given } from "../../kernel/objects.ts";
import type { Steps } from "../../model/steps.ts";
import { runInSlices } from "../concurrency.ts";
import { AF_INET, AF_INET6, addressOf, bytesOf, familyOf } from "./ip.ts";
import type { Link } from "./links.ts";
import {
  attribute,
  attributesOf,
  dumpInThread,
  encodeNumber,
  exchange,
  FLAG,
  message,
  NetworkError,
  numberAt,
  PROTOCOL,
} from "./netlink.ts";

const RTM = { newRoute: 24, deleteRoute: 25, getRoute: 26 } as const;
/** struct rtmsg. */
const HEADER_BYTES = 12;
const RTA = { destination: 1, interface: 4, gateway: 5, metric: 6, source: 7, settings: 8, cache: 12 } as const;
const RTA_EXPIRES = 23;
const RTA_NH_ID = 30;
/** What `Route` does not describe, and a replacement keeps: the realm and the router preference. */
const KEPT = [11, 20];
/** The same for the next hop: a gateway of the other family, and encapsulation. */
const KEPT_OF_NEXT_HOP = [18, 21, 22];
const TABLE = { main: 254, local: 255 } as const;
const RTN = { unicast: 1, local: 2 } as const;
const RTPROT_BOOT = 3;
const RT_SCOPE_HOST = 254;
const RTNH_F_ONLINK = 4;
const RTM_F_CLONED = 0x200;
const TICKS_PER_SECOND = 100;
/** Bounds the reply to a plugin. */
const MAX_ROUTES = 10_000;

interface KernelRoute {
  readonly route: Route;
  /** Of its interface. 0 unless it is an ordinary route with one next hop. */
  readonly index: number;
  readonly attributes: ReadonlyMap<number, Buffer>;
}

/** Undefined for a route of another table, a cached one, and one that depends on the source. */
export function parseRoute(body: Buffer, wanted: number): KernelRoute | undefined {
  const [family, length, sourceLength, typeOfService = 0, table, protocol = 0, scope = 0, type] = body;
  const flags = numberAt(body, 8);
  if (family !== wanted || table !== TABLE.main || sourceLength !== 0 || flags & RTM_F_CLONED) return undefined;

  const attributes = attributesOf(body, HEADER_BYTES);
  const network = addressOf(attributes.get(RTA.destination)) ?? (family === AF_INET ? "0.0.0.0" : "::");
  const optional = given({
    gateway: addressOf(attributes.get(RTA.gateway)),
    source: addressOf(attributes.get(RTA.source)),
    settings: attributes.get(RTA.settings)?.toString("hex"),
  });
  const [metric, isOnLink] = [numberAt(attributes.get(RTA.metric)), (flags & RTNH_F_ONLINK) !== 0];
  const route = { destination: `${network}/${length}`, metric, typeOfService, protocol, scope, isOnLink, ...optional };
  return { route, attributes, index: type === RTN.unicast ? numberAt(attributes.get(RTA.interface)) : 0 };
}

/** `index`: only the routes of that interface. */
async function* dumpRoutes(family: number, signal: AbortSignal, index?: number): AsyncGenerator<KernelRoute[]> {
  const header = Buffer.concat([Buffer.from([family, 0, 0, 0, TABLE.main])], HEADER_BYTES);
  const filters = index === undefined ? [] : [attribute(RTA.interface, encodeNumber(index))];
  try {
    for await (const bodies of dumpInThread(
      PROTOCOL.route,
      message(RTM.getRoute, FLAG.dump, header, ...filters),
      signal,
    ))
      yield bodies.flatMap((body) => parseRoute(body, family) ?? []);
  } catch (error) {
    // The table exists only once it has had a route.
    if (!(error instanceof NetworkError) || error.code !== "ENOENT") throw error;
  }
}

export async function readRoutes({ index }: Link, version: 4 | 6, signal: AbortSignal): Promise<Route[]> {
  const routes: Route[] = [];
  for await (const batch of dumpRoutes(version === 4 ? AF_INET : AF_INET6, signal, index)) {
    routes.push(...batch.flatMap((found) => (found.index === index ? found.route : [])));
    if (routes.length > MAX_ROUTES) throw new NetworkError(constants.errno.E2BIG, `it has more than ${MAX_ROUTES}`);
  }
  return routes;
}

/** The kernel gives an IPv6 route without a metric this one. */
const DEFAULT_METRIC_6 = 1_024;

function keyOf({ destination, metric, typeOfService = 0 }: Route): string {
  const [network = "", length] = destination.split("/");
  const effective = metric === 0 && familyOf(network) === AF_INET6 ? DEFAULT_METRIC_6 : metric;
  return `${shortestAddress(network)}/${Number(length)} ${effective} ${typeOfService}`;
}

function replacement({ index }: Link, route: Route, before: ReadonlyMap<number, Buffer> = new Map()): Buffer {
  const {
    destination,
    metric,
    gateway,
    source,
    settings,
    typeOfService = 0,
    protocol = RTPROT_BOOT,
    scope = 0,
  } = route;
  const [network = "", length] = destination.split("/");
  const header = [familyOf(network), Number(length), 0, typeOfService, TABLE.main, protocol, scope, RTN.unicast];
  const kept = (type: number) => [type, before.get(type)] as const;
  const expiresTicks = numberAt(before.get(RTA.cache), 8) | 0;

  // A route that names a next-hop object must not repeat its content.
  const nextHop = before.has(RTA_NH_ID)
    ? [kept(RTA_NH_ID)]
    : ([
        [RTA.interface, encodeNumber(index)],
        [RTA.gateway, gateway === undefined ? undefined : bytesOf(gateway)],
        ...KEPT_OF_NEXT_HOP.map(kept),
      ] as const);
  const values = [
    [RTA.destination, bytesOf(network)],
    [RTA.metric, encodeNumber(metric)],
    [RTA.source, source === undefined ? undefined : bytesOf(source)],
    [RTA.settings, settings === undefined ? undefined : Buffer.from(settings, "hex")],
    [RTA_EXPIRES, expiresTicks > 0 ? encodeNumber(Math.ceil(expiresTicks / TICKS_PER_SECOND)) : undefined],
    ...nextHop,
    ...KEPT.map(kept),
  ] as const;

  const attributes = values.flatMap(([type, value]) => (value === undefined ? [] : [attribute(type, value)]));
  const flags = encodeNumber(route.isOnLink ? RTNH_F_ONLINK : 0);
  return message(RTM.newRoute, FLAG.create | FLAG.replace, Buffer.from(header), flags, ...attributes);
}

function removal({ index }: Link, { destination, metric, typeOfService = 0, protocol = 0, scope = 0 }: Route): Buffer {
  const [network = "", length] = destination.split("/");
  const header = [familyOf(network), Number(length), 0, typeOfService, TABLE.main, protocol, scope, RTN.unicast];
  const attributes = [
    attribute(RTA.destination, bytesOf(network)),
    attribute(RTA.metric, encodeNumber(metric)),
    attribute(RTA.interface, encodeNumber(index)),
  ];
  return message(RTM.deleteRoute, 0, Buffer.concat([Buffer.from(header)], HEADER_BYTES), ...attributes);
}

/** The kernel replaces the first route with the same key, whatever its interface. So that one is looked up before. */
export async function replaceRoutes(
  link: Link,
  routes: readonly Route[],
  removed: readonly Route[],
  signal: AbortSignal,
): Promise<RouteFailure[]> {
  const wanted = new Set(routes.map(keyOf));
  const first = new Map<string, KernelRoute>();
  for (const family of new Set(routes.map(({ destination }) => familyOf(destination))))
    for await (const batch of dumpRoutes(family, signal))
      for (const found of batch) {
        const key = keyOf(found.route);
        if (wanted.has(key) && !first.has(key)) first.set(key, found);
      }

  function* write(): Steps<RouteFailure[]> {
    const failures: RouteFailure[] = [];
    for (const route of routes) {
      signal.throwIfAborted();
      const before = first.get(keyOf(route));
      if (before !== undefined && before.index !== link.index)
        failures.push({ route, reason: "another interface has a route with the same destination and metric" });
      else {
        const [error] = exchange(PROTOCOL.route, [replacement(link, route, before?.attributes)]).endings;
        if (error !== undefined) failures.push({ route, reason: error.message, systemCode: error.code });
      }
      yield;
    }
    for (const route of removed) {
      const [error] = exchange(PROTOCOL.route, [removal(link, route)]).endings;
      const isFailed = error !== undefined && error.code !== "ESRCH";
      if (isFailed) failures.push({ route, reason: error.message, systemCode: error.code });
      yield;
    }
    return failures;
  }
  return await runInSlices(write());
}

/** Without its local route, an IPv4 address still sends, but receives nothing. A failure is ignored. */
export function removeLocalRoute({ index }: Link, address: string): void {
  const header = Buffer.concat(
    [Buffer.from([AF_INET, 32, 0, 0, TABLE.local, 0, RT_SCOPE_HOST, RTN.local])],
    HEADER_BYTES,
  );
  const attributes = [attribute(RTA.destination, bytesOf(address)), attribute(RTA.interface, encodeNumber(index))];
  exchange(PROTOCOL.route, [message(RTM.deleteRoute, 0, header, ...attributes)]);
}
