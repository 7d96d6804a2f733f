// Bundles: the address, container and connection that each replica implies.

import { childNamed } from "../../../kernel/cib/element.ts";
import { CONNECTION_AGENT } from "../../../model/agent-names.ts";
import { bundlePoolOf } from "../../../model/cib/pools.ts";
import { engineOf, type ReplicaHost, replicaAddress, replicaHosts } from "../../../model/cib/replicas.ts";
import type { ConfiguredResource } from "../../../model/cib/resources.ts";
import type { PlanRemark } from "../result.ts";
import { type Blueprint, containerParameters, DEFAULT_CONTROL_PORT, resizedOptions } from "./container.ts";
import type { Bundle, Environment, Primitive, Replica } from "./definitions.ts";
import { CONNECTION_MONITOR } from "./guests.ts";
import { HOST_ADDRESS } from "./parameters.ts";
import { type Position, primitiveOf, type Sketch, sketchedPrimitive } from "./primitive.ts";
import { errorIn } from "./problems.ts";
import { settingsOf, withSinglePrimary } from "./settings.ts";

const ADDRESS_AGENT = { class: "ocf", provider: "heartbeat", type: "IPaddr2" };
const MONITOR = { name: "monitor", interval: "60s" };

/** The definition of a bundle, or the problem for which it is ignored. */
export function bundleOf(environment: Environment, resource: ConfiguredResource): Bundle | PlanRemark {
  const { id, config, meta } = resource;
  const engine = engineOf(config);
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

  const pool = withSinglePrimary(bundlePoolOf(resource, engine), resource, environment.configuration);
  const hosts = replicaHosts(config, engine);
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

interface Parts {
  readonly environment: Environment;
  readonly resource: ConfiguredResource;
  readonly blueprint: Blueprint;
  readonly content: Primitive | undefined;
}

function replicaOf({ environment, resource, blueprint, content }: Parts, host: ReplicaHost, index: number): Replica {
  const implied = (position: Position, sketch: Sketch) => sketchedPrimitive(environment, sketch, position, resource);
  const { engine, network } = blueprint;
  const { ip } = host;

  const sketch = {
    id: host.container,
    agent: { class: "ocf", provider: "heartbeat", type: engine.name },
    parameters: containerParameters(blueprint, host),
    operations: [MONITOR],
  };
  // The options with which the container may go on running after the number of replicas has changed.
  const tolerated = () => resizedOptions(blueprint, host);
  // The content uses the capacity of the node that runs its container.
  const container = implied({ implicit: "container", tolerated, utilization: content?.utilization }, sketch);
  const isRepeated = blueprint.hosts.findIndex((other) => other.ip === ip) < index;
  const binding = ip === undefined || isRepeated ? undefined : replicaAddress(resource.id, ip, network);
  const address =
    binding && implied({ implicit: "address" }, { agent: ADDRESS_AGENT, operations: [MONITOR], ...binding });
  if (content === undefined) return { ip, address, container };

  const connection = {
    id: host.name,
    agent: CONNECTION_AGENT,
    parameters: { addr: ip ?? HOST_ADDRESS, port: network["control-port"] ?? DEFAULT_CONTROL_PORT },
    meta: { container: container.id },
    operations: [CONNECTION_MONITOR],
  };
  return { ip, address, container, connection: implied({ implicit: "connection" }, connection) };
}
