// `node:dns/promises`. The host resolves a name when it connects, and checks the result; a plugin gets no resolver of its own.

import { systemError, unavailable } from "../errors.ts";
import { isIP } from "../net/addresses.ts";

const INSTEAD = "Connect to the name itself: the node resolves it.";

export async function resolve(name: string): Promise<never> {
  throw systemError("ENOTIMP", `DNS queries are not available to plugins (${name}). ${INSTEAD}`, { hostname: name });
}

/** Succeeds only for an IP address. */
export async function lookup(name: string, options?: unknown): Promise<unknown> {
  const family = isIP(name);
  if (family === 0) return await resolve(name);
  const found = { address: name, family };
  return options instanceof Object && "all" in options && options.all === true ? [found] : found;
}

export const Resolver = unavailable("dns.Resolver", INSTEAD);

export { resolve as resolve4, resolve as resolve6, resolve as resolveSrv, resolve as resolveTxt, resolve as reverse };
export default {
  lookup,
  resolve,
  resolve4: resolve,
  resolve6: resolve,
  resolveSrv: resolve,
  resolveTxt: resolve,
  reverse: resolve,
  Resolver,
};
