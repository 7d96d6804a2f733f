// The DNS queries of `node:dns`. A client only holds settings, so calls can share one: each query belongs to the call
// that makes it.

import type { RecordType } from "../../grants/names.ts";
import type { Endpoint } from "../../mod.ts";
import { type Call, findCall } from "../call.ts";
import { systemError, unavailable, unsupported } from "../errors.ts";
import { isIP } from "../net/addresses.ts";
import { checkName, invalidValue, requestDns } from "./request.ts";

export interface ResolverOptions {
  /** -1 is the default. */
  readonly timeout?: number | undefined;
  readonly tries?: number | undefined;
}

const DNS_PORT = 53;
const TYPES: readonly RecordType[] = ["A", "AAAA", "CAA", "CNAME", "MX", "NAPTR", "NS", "PTR", "SOA", "SRV", "TXT"];

export const resolveAny = unavailable("A DNS query of the type ANY", "Ask for each type: servers need not answer ANY.");

function parseServer(written: string): Endpoint {
  if (isIP(written) !== 0) return { address: written, port: DNS_PORT };

  const [, inBrackets, plain, port] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(written) ?? [];
  const address = inBrackets ?? plain ?? "";
  if (isIP(address) === 0) throw systemError("ERR_INVALID_IP_ADDRESS", `Invalid IP address: ${written}`);
  return { address, port: Number(port) || DNS_PORT };
}

function formatServer({ address, port }: Endpoint): string {
  if (port === DNS_PORT) return address;
  return isIP(address) === 6 ? `[${address}]:${port}` : `${address}:${port}`;
}

function syscallOf(type: RecordType): string {
  return type === "reverse" ? "getHostByAddr" : `query${type.charAt(0)}${type.slice(1).toLowerCase()}`;
}

export class DnsClient {
  readonly #limits: { readonly timeoutMs?: number; readonly tries?: number };
  /** The function that cancels each pending query, and its call. */
  readonly #pending = new Map<() => void, Call | undefined>();
  #servers: readonly Endpoint[] | undefined;

  constructor({ timeout = -1, tries }: ResolverOptions = {}) {
    this.#limits = { ...(timeout === -1 ? {} : { timeoutMs: timeout }), ...(tries === undefined ? {} : { tries }) };
  }

  setServers(servers: readonly string[]): void {
    this.#servers = servers.map(parseServer);
  }

  getServers(): string[] {
    if (this.#servers !== undefined) return this.#servers.map(formatServer);
    throw unsupported("The list of the node's name servers", "Queries use them unless you call setServers.");
  }

  /** Cancels the queries of the running call. */
  cancel(): void {
    for (const [cancel, call] of this.#pending) if (call === findCall()) cancel();
  }

  query(name: unknown, type: RecordType): Promise<unknown> {
    checkName(name);
    const syscall = syscallOf(type);
    const options = { ...this.#limits, ...(this.#servers && { servers: this.#servers }) };

    return new Promise((resolve, reject) => {
      const cancel = (): void =>
        reject(systemError("ECANCELLED", `${syscall} ECANCELLED ${name}`, { syscall, hostname: name }));
      this.#pending.set(cancel, findCall());
      void requestDns(syscall, name, (dns) => dns.resolve(name, type, options))
        .then(resolve, reject)
        .finally(() => this.#pending.delete(cancel));
    });
  }
}

const sharedClient = new DnsClient();
const ownClients = new WeakMap<Call, DnsClient>();

/** The client behind the functions of the module. */
export function defaultClient(): DnsClient {
  const call = findCall();
  return (call && ownClients.get(call)) ?? sharedClient;
}

/**
 * Sets the default servers. Within a call they hold for that call only, because the next call may be for another
 * resource.
 */
export function setServers(servers: readonly string[]): void {
  const call = findCall();
  const client = call === undefined ? sharedClient : new DnsClient();
  client.setServers(servers);
  if (call !== undefined) ownClients.set(call, client);
}

export function getServers(): string[] {
  return defaultClient().getServers();
}

type Query = (name: unknown, options?: unknown) => Promise<unknown>;

/**
 * The query functions of a module or of a `Resolver`. `adapt` gives each its form: with a promise, or with a callback.
 */
export function queryFunctions<Form>(client: () => DnsClient, adapt: (query: Query) => Form) {
  const query = (name: unknown, type: RecordType, options?: unknown): Promise<unknown> => {
    const withTtl = options instanceof Object && "ttl" in options && Boolean(options.ttl);
    const records = client().query(name, type);
    if (withTtl || (type !== "A" && type !== "AAAA")) return records;
    return records.then((found) => (Array.isArray(found) ? found.map(({ address }) => address) : found));
  };
  const ofType = (type: RecordType): Form => adapt((name, options) => query(name, type, options));

  return {
    resolve: adapt((name, written = "A") => {
      const type = written === "ANY" ? resolveAny() : TYPES.find((known) => known === written);
      if (type === undefined) throw invalidValue("record type", written);
      return query(name, type);
    }),
    resolve4: ofType("A"),
    resolve6: ofType("AAAA"),
    resolveCaa: ofType("CAA"),
    resolveCname: ofType("CNAME"),
    resolveMx: ofType("MX"),
    resolveNaptr: ofType("NAPTR"),
    resolveNs: ofType("NS"),
    resolvePtr: ofType("PTR"),
    resolveSoa: ofType("SOA"),
    resolveSrv: ofType("SRV"),
    resolveTxt: ofType("TXT"),
    reverse: ofType("reverse"),
  };
}

/** The members of a `Resolver`. */
export function resolverMembers<Form>(options: ResolverOptions | undefined, adapt: (query: Query) => Form): object {
  const client = new DnsClient(options);
  return {
    ...queryFunctions(() => client, adapt),
    resolveAny,
    setServers: (servers: readonly string[]) => client.setServers(servers),
    getServers: () => client.getServers(),
    cancel: () => client.cancel(),
    setLocalAddress: unavailable("setLocalAddress of a resolver", "Send the query with node:dgram."),
  };
}
