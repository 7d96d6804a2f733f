// The replicas of a bundle: their number, names and addresses.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { countOf } from "../values/score.ts";

/**
 * The daemon and the key file that the parameters of a container name if its bundle has a resource inside.
 * node/remote/replica-containers.ts replaces both.
 */
export const PACEMAKER_DAEMON = "/usr/sbin/pacemaker-remoted";
export const PACEMAKER_KEY_FILE = "/etc/pacemaker/authkey";

const LAST_HOST_NUMBER = 254;

export interface ReplicaHost {
  /** Its host name, and the name of its node if the bundle has a resource inside. */
  readonly name: string;
  readonly ip: string | undefined;
  /** The id of the implicit resource that runs it. */
  readonly container: string;
}

export function engineOf(bundle: Element): Element | undefined {
  return childNamed(bundle, "docker") ?? childNamed(bundle, "podman");
}

export function promotedReplicas({ attributes }: Element): number {
  return countOf(attributes["promoted-max"]) || (countOf(attributes["masters"]) ?? 0);
}

export function replicaCount(engine: Element): number {
  return countOf(engine.attributes["replicas"]) || Math.max(1, promotedReplicas(engine));
}

/**
 * The names and addresses of a bundle's replicas. If the address range runs out, one replica gets no address, and the
 * next begins the range again. That is useless, but the addresses are part of the containers' digests.
 */
export function replicaHosts(bundle: Element, engine: Element, count = replicaCount(engine)): ReplicaHost[] {
  const id = bundle.attributes["id"] ?? "";
  const firstIp = childNamed(bundle, "network")?.attributes["ip-range-start"];

  const hosts: ReplicaHost[] = [];
  for (let index = 0, ip = firstIp; index < count; index += 1, ip = ip === undefined ? firstIp : nextIp(ip)) {
    hosts.push({ name: `${id}-${index}`, ip, container: `${id}-${engine.name}-${index}` });
  }
  return hosts;
}

/** The id and the parameters of the implicit IPaddr2 resource. `network`: the attributes of the bundle's <network>. */
export function replicaAddress(bundle: string, ip: string, network: Element["attributes"]) {
  return {
    id: `${bundle}-ip-${ip.replaceAll(/[:/]/g, ".")}`,
    parameters: { ip, ...given({ nic: network["host-interface"] }), cidr_netmask: network["host-netmask"] ?? "32" },
  };
}

/** Skips the addresses that end in .0 and .255. Only IPv4 has a range. */
function nextIp(ip: string): string | undefined {
  if (!/^\d+(\.\d+){3}$/.test(ip)) return undefined;

  const [first, second, subnet = 0, host = 0] = ip.split(".").map(Number);
  const [nextSubnet, nextHost] = host < LAST_HOST_NUMBER ? [subnet, host + 1] : [subnet + 1, 1];
  return nextSubnet <= LAST_HOST_NUMBER ? `${first}.${second}.${nextSubnet}.${nextHost}` : undefined;
}
