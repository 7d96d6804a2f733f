// Chooses the addresses, ports and protocols at which a drill checks a service. No I/O.

import { isIP, isIPv6 } from "node:net";
import { basename } from "node:path";
import { configurationAt } from "../../model/cib/configuration.ts";
import { bindingOf, virtualIpsOf } from "../../model/cib/virtual-ips.ts";
import { traitValues } from "../../model/plugins/traits.ts";
import { type Definition, definitionOn } from "../../model/records/preflight.ts";
import { type PortListener, PROTOCOLS, type ServiceCheck } from "../../protocol/peer/service-check.ts";
import { usage } from "../errors.ts";
import type { Snapshot } from "../wait/snapshot.ts";
import type { Service } from "./service.ts";

type Protocol = ServiceCheck["protocol"];

/** The checks to try at one port, best first. */
export type Endpoint = readonly ServiceCheck[];

const STANDARD_PORTS: Partial<Record<Protocol, number>> = {
  http: 80,
  https: 443,
  postgresql: 5432,
  redis: 6379,
  mysql: 3306,
};

/**
 * The protocols of known servers. Each pattern matches the names of a server's processes, agents and units. Any other
 * server gets only a TCP connection, unless its port or the operator names a protocol.
 */
const SERVERS: readonly (readonly [RegExp, ...Protocol[]])[] = [
  [/^(postgres|postmaster|pgsql)/, "postgresql"],
  [/^(redis|valkey)/, "redis", "tcp"],
  [/^(mariadb|mysql|galera)/, "mysql"],
  [/^nginx/, "https", "http", "tcp"],
  [/^haproxy/, "https", "http", "tcp"],
  [/^(apache|httpd|lighttpd|caddy)/, "https", "http"],
];

/** The kernel cuts the name of a process to this length. */
const PROGRAM_CHARACTERS = 15;

export function addressesOf({ cib, moment }: Snapshot, { primitives }: Service): string[] {
  const configuration = configurationAt(cib, moment);
  return virtualIpsOf(configuration)
    .filter(({ id }) => primitives.includes(id))
    .flatMap((resource) => bindingOf(resource, configuration).addresses);
}

const bracketed = (address: string): string => (isIPv6(address) ? `[${address}]` : address);

export function urlOf({ protocol, host, path }: ServiceCheck): string {
  return `${protocol}://${host}${protocol.startsWith("http") ? path : ""}`;
}

function endpointAt(address: string, port: number, listeners: readonly PortListener[]): Endpoint {
  const program = listeners.find((listener) => listener.port === port)?.program ?? "";
  const [, ...spoken] = SERVERS.find(([pattern]) => pattern.test(program)) ?? [undefined, "tcp" as const];
  const protocols = new Set([...PROTOCOLS.filter((protocol) => STANDARD_PORTS[protocol] === port), ...spoken]);
  return [...protocols].map((protocol) => ({
    protocol,
    address,
    port,
    host: `${bracketed(address)}:${port}`,
    path: "/",
  }));
}

/**
 * Whether a listening socket belongs to this resource, judged by its port, unit or program. The address does not tell:
 * every server that listens on a wildcard answers at the virtual IP, sshd included.
 */
function isListenerOf({ resource, parameters, traits }: Definition, { port, program, cgroup }: PortListener): boolean {
  if (parameters.has("port")) return parameters.get("port") === `${port}`;

  const [name = resource.config.attributes["type"] ?? ""] = traitValues(traits, "unitParameter", parameters);
  const isProgram = (value: string) => value !== "" && basename(value).slice(0, PROGRAM_CHARACTERS) === program;
  return (
    cgroup.split(/[/\n]/).includes(name.replace(/(\.service)?$/, ".service")) ||
    SERVERS.some(([pattern]) => pattern.test(name) && pattern.test(program)) ||
    [...parameters.values()].some(isProgram)
  );
}

/**
 * The endpoints to check if the operator names none. `listeners` are the sockets that listen at `address` on the node
 * where the service runs.
 */
export function derivedEndpoints(now: Snapshot, service: Service, address: string, listeners: readonly PortListener[]) {
  const definitions = service.primitives
    .flatMap((id) => now.configured(id) ?? [])
    .map((resource) => definitionOn(now.cib, resource, service.home, now.moment));
  const ports = listeners
    .filter((listener) => listener.isExact || definitions.some((definition) => isListenerOf(definition, listener)))
    .map(({ port }) => port);
  return [...new Set(ports)].sort((a, b) => a - b).map((port) => endpointAt(address, port, listeners));
}

/** `text` is a port or a URL. `listeners` are those at the first address. */
export function givenEndpoint(
  text: string,
  addresses: readonly string[],
  listeners: readonly PortListener[],
): Endpoint {
  const isPort = /^\d+$/.test(text);
  const url = URL.parse(isPort ? `tcp://service:${text}` : text);
  const protocol = PROTOCOLS.find((name) => `${name}:` === url?.protocol);
  const port = Number(url?.port || (protocol && STANDARD_PORTS[protocol]));
  if (!url?.hostname || protocol === undefined || !(port > 0) || url.username !== "" || url.password !== "")
    throw usage(`A check is a port, or a URL without credentials and with one of: ${PROTOCOLS.join(", ")}.`);

  const isName = isIP(url.hostname.replace(/^\[|\]$/g, "")) === 0;
  const address = addresses.find((ip) => isName || URL.parse(`tcp://${bracketed(ip)}`)?.hostname === url.hostname);
  if (address === undefined)
    throw usage(`A check reaches only the virtual IPs of the service, which has ${addresses.join(", ") || "none"}.`);

  if (isPort) return endpointAt(address, port, listeners);
  return [{ protocol, address, port, host: url.host, path: `${url.pathname || "/"}${url.search}` }];
}
