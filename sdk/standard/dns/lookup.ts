// `dns.lookup`: the node's own resolver, with /etc/hosts and the search domains.

import type { LookupAddress, LookupOptions } from "node:dns";
import { findCall } from "../call.ts";
import { isIP } from "../net/addresses.ts";
import { ADDRCONFIG, ALL, V4MAPPED } from "./codes.ts";
import { checkName, invalidValue, requestDns } from "./request.ts";

const FAMILIES = new Map<unknown, 0 | 4 | 6>([
  [0, 0],
  [4, 4],
  [6, 6],
  ["IPv4", 4],
  ["IPv6", 6],
]);
const ORDERS: readonly string[] = ["verbatim", "ipv4first", "ipv6first"];

/** The default result order that each call has set. An order set at the top level of a module holds for all calls. */
const defaultOrders = new WeakMap<object, string>();
const TOP_LEVEL = {};

export function getDefaultResultOrder(): string {
  return defaultOrders.get(findCall() ?? TOP_LEVEL) ?? defaultOrders.get(TOP_LEVEL) ?? "verbatim";
}

export function setDefaultResultOrder(order: string): void {
  if (!ORDERS.includes(order)) throw invalidValue("order", order);
  defaultOrders.set(findCall() ?? TOP_LEVEL, order);
}

function orderOf({ order, verbatim }: LookupOptions): string {
  if (order !== undefined && !ORDERS.includes(order)) throw invalidValue("order", order);
  if (order !== undefined || verbatim === undefined) return order ?? getDefaultResultOrder();
  return verbatim ? "verbatim" : "ipv4first";
}

function inOrder(addresses: readonly string[], order: string): LookupAddress[] {
  const found = addresses.map((address) => ({ address, family: isIP(address) }));
  const direction = order === "ipv4first" ? 1 : -1;
  return order === "verbatim" ? found : found.sort((a, b) => direction * (a.family - b.family));
}

/** As in Node.js, an invalid argument throws at once. */
export function lookup(
  name: unknown,
  given?: LookupOptions | number | null,
): Promise<LookupAddress | LookupAddress[] | undefined> {
  checkName(name);
  const options: LookupOptions = typeof given === "number" ? { family: given } : (given ?? {});
  const family = FAMILIES.get(options.family ?? 0);
  if (family === undefined) throw invalidValue("family", options.family);
  const hints = options.hints ?? 0;
  if ((hints & ~(ADDRCONFIG | ALL | V4MAPPED)) !== 0) throw invalidValue("value of hints", hints);
  const order = orderOf(options);

  const addresses =
    isIP(name) === 0
      ? requestDns("getaddrinfo", name, (dns) => dns.lookup(name, { family, hints }))
      : Promise.resolve([name]);
  return addresses.then((all) => inOrder(all, order)).then((found) => (options.all ? found : found[0]));
}
