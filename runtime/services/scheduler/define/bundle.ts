// Bundles: the address, container and connection that each replica implies.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { ConfiguredResource } from "../../../model/cib/resources.ts";
import { isTrue } from "../../../model/values/text.ts";
import type { Problem } from "../result.ts";
import { type Blueprint, containerParameters, DEFAULT_CONTROL_PORT, type Host } from "./container.ts";
import type { Bundle, Environment, Pool, Primitive, Replica } from "./definitions.ts";
import { CONNECTION_MONITOR } from "./guests.ts";
import { HOST_ADDRESS } from "./parameters.ts";
import { CONNECTION_AGENT, type Position, primitiveOf, type Sketch, sketchedPrimitive } from "./primitive.ts";
import { errorIn } from "./problems.ts";
import { clonePoolOf, countOf, settingsOf } from "./settings.ts";

const MONITOR = { name: "monitor", interval: "60s" };
const LAST_HOST_NUMBER = 254;

export function bundleOf(environment: Environment, resource: ConfiguredResource): Bundle | Problem {
  const { id, config, meta } = resource;
  const engine = childNamed(config, "docker") ?? childNamed(config, "podman");
  if (engine?.attributes["image"] === undefined) {
    const text = `Bundle "${id}" has no <docker> or <podman> with an image, so it is ignored.`;
    return errorIn(id, "bundle-without-container", text);
  }

  const network = childNamed(config, "network")?.attributes ?? {};
  const [inner] = resource.children;
  if (inner !== undefined && (network["ip-range-start"] ?? network["control-port"]) === undefined) {
    const text = `Bundle "${id}" has a resource inside, but neither ip-range-start nor control-port to reach it, so it is ignored. Set one of them in <network>.`;
    return errorIn(id, "bundle-without-network", text);
  }

  const pool = poolOf(resource, engine, network);
  const hosts = hostsOf(id, pool.size ?? 0, network["ip-range-start"]);
  const blueprint = { bundle: config, engine, network, hasContent: inner !== undefined, hosts };
  const content = inner && primitiveOf(environment, inner, { cloned: true, promotable: pool.promotable });

  return {
    kind: "bundle",
    id,
    element: config,
    meta,
    settings: settingsOf(environment, meta, pool),
    replicas: hosts.map((host, index) => replicaOf({ environment, resource, blueprint, content }, host, index)),
    content,
    pool,
  };
}

function poolOf({ meta, children: [inner] }: ConfiguredResource, engine: Element, network: Blueprint["network"]): Pool {
  const count = (name: string): number => countOf(engine.attributes[name]) ?? 0;
  const promotedMax = count("promoted-max") || count("masters");
  // Without addresses of their own, two replicas on a node would share the control port.
  const sharesPort = inner !== undefined && network["ip-range-start"] === undefined;
  const perNode = sharesPort ? 1 : Math.max(1, count("replicas-per-host"));

  // A bundle takes a clone's options, unless its engine's attributes decide.
  const options = new Map(meta);
  if (promotedMax > 0) options.set("promotable", "true").set("promoted-max", `${promotedMax}`);

  return {
    ...clonePoolOf(options, true),
    size: count("replicas") || Math.max(1, promotedMax),
    perNode,
    unique: perNode > 1,
    notify: isTrue(meta.get("notify") ?? inner?.meta.get("notify")),
    ordered: true,
  };
}

/** The range begins again after a replica that it has no address for. That is useless, but part of the containers' digests. */
function hostsOf(bundle: string, count: number, firstIp: string | undefined): Host[] {
  const hosts: Host[] = [];
  for (let index = 0, ip = firstIp; index < count; index += 1, ip = ip === undefined ? firstIp : nextIp(ip)) {
    hosts.push({ name: `${bundle}-${index}`, ip });
  }
  return hosts;
}

/** Skips the addresses that end in .0 and .255. Only IPv4 has a range. */
function nextIp(ip: string): string | undefined {
  if (!/^\d+(\.\d+){3}$/.test(ip)) return undefined;

  const [first, second, subnet = 0, host = 0] = ip.split(".").map(Number);
  const [nextSubnet, nextHost] = host < LAST_HOST_NUMBER ? [subnet, host + 1] : [subnet + 1, 1];
  return nextSubnet <= LAST_HOST_NUMBER ? `${first}.${second}.${nextSubnet}.${nextHost}` : undefined;
}

interface Parts {
  readonly environment: Environment;
  readonly resource: ConfiguredResource;
  readonly blueprint: Blueprint;
  readonly content: Primitive | undefined;
}

function replicaOf({ environment, resource, blueprint, content }: Parts, host: Host, index: number): Replica {
  const implied = (implicit: Position["implicit"], sketch: Sketch): Primitive =>
    sketchedPrimitive(environment, sketch, { implicit }, resource);
  const { engine, network } = blueprint;
  const { ip } = host;

  const container = implied("container", {
    id: `${resource.id}-${engine.name}-${index}`,
    agent: { class: "ocf", provider: "heartbeat", type: engine.name },
    parameters: containerParameters(blueprint, host),
    operations: [MONITOR],
  });
  const isRepeated = blueprint.hosts.findIndex((other) => other.ip === ip) < index;
  const address =
    ip === undefined || isRepeated ? undefined : implied("address", addressSketch(resource.id, ip, network));
  if (content === undefined) return { ip, address, container };

  const connection = implied("connection", {
    id: host.name,
    agent: CONNECTION_AGENT,
    parameters: { addr: ip ?? HOST_ADDRESS, port: network["control-port"] ?? DEFAULT_CONTROL_PORT },
    meta: { container: container.id },
    operations: [CONNECTION_MONITOR],
  });
  // The content uses the capacity of the node that runs its container.
  return { ip, address, container: { ...container, utilization: content.utilization }, connection };
}

function addressSketch(bundle: string, ip: string, network: Blueprint["network"]): Sketch {
  return {
    id: `${bundle}-ip-${ip.replaceAll(/[:/]/g, ".")}`,
    agent: { class: "ocf", provider: "heartbeat", type: "IPaddr2" },
    parameters: { ip, nic: network["host-interface"], cidr_netmask: network["host-netmask"] ?? "32" },
    operations: [MONITOR],
  };
}
