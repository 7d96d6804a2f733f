// DNS for plugins. Every name is checked before it is sent, and so is every server that the plugin chooses.

import { lookup, Resolver } from "node:dns/promises";
import { isIP } from "node:net";
import { addressesIn, type Dns, dnsRequests, type RecordType } from "../../../../sdk/grants/names.ts";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import { AgentError, type Endpoint } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import { concurrencyLimit } from "../../../os/concurrency.ts";
import { unlessAborted } from "../../../os/deadline.ts";
import { noteLookup } from "../../../os/name-lookups.ts";
import type { CallScope } from "../call-scope.ts";
import type { CallGrants } from "./address-cache.ts";
import { checkHostName, unresolved } from "./names.ts";

/** The name as the grants have checked it. A final dot is kept, because it turns off the search domains. */
function grantedName(name: string): string {
  checkHostName(name);
  return `${normalizeHost(name).replace(/\.$/, "")}${name.endsWith(".") ? "." : ""}`;
}

function checkAddress(address: string): string {
  if (isIP(address) !== 0 && !address.includes("%")) return address;
  throw new AgentError("arguments", `${address} is not an IP address.`, { systemCode: "EINVAL" });
}

function formatServer({ address, port }: Endpoint): string {
  return isIP(checkAddress(address)) === 6 ? `[${address}]:${port}` : `${address}:${port}`;
}

function query(resolver: Resolver, name: string, type: RecordType): Promise<unknown> {
  if (type === "reverse") return resolver.reverse(checkAddress(name));
  if (type === "A") return resolver.resolve4(grantedName(name), { ttl: true });
  if (type === "AAAA") return resolver.resolve6(grantedName(name), { ttl: true });
  return resolver.resolve(grantedName(name), type);
}

export function grantedDns(grants: CallGrants, scope: CallScope): Dns {
  const { signal } = scope;
  const perform = async <Result>(name: string, work: () => Promise<Result>, cancel = (): void => undefined) => {
    const release = scope.add("queries", cancel);
    try {
      return await unlessAborted(noteLookup(grants.resource, name, work()), signal);
    } catch (error) {
      scope.signal.throwIfAborted();
      throw error instanceof AgentError ? error : unresolved(name, error);
    } finally {
      release();
    }
  };

  // getaddrinfo cannot be cancelled, and fence devices wait for the same few threads. So a call has one lookup at a
  // time, and its end drops the others.
  const oneAtATime = concurrencyLimit(1);
  const inTurn = <Result>(work: () => Promise<Result>): Promise<Result> =>
    oneAtATime(() => (signal.aborted ? Promise.reject(signal.reason) : work()));

  return {
    async lookup(name, options) {
      for (const request of dnsRequests(name)) grants.check(request);

      const found = await perform(name, () => inTurn(() => lookup(grantedName(name), { ...options, all: true })));
      const addresses = addressesIn(found);
      await grants.remember(grantedName(name), addresses);
      return addresses;
    },
    async resolve(name, type, options) {
      const { servers, timeoutMs, tries } = options;
      for (const request of dnsRequests(name, servers)) grants.check(request);

      const resolver = new Resolver(given({ timeout: timeoutMs, tries }));
      if (servers !== undefined) resolver.setServers(servers.map(formatServer));
      const records = await perform(
        name,
        () => query(resolver, name, type),
        () => resolver.cancel(),
      );
      if (type === "A" || type === "AAAA") await grants.remember(grantedName(name), addressesIn(records, options));
      return records;
    },
  };
}
