// The containers and addresses that a bundle implies, for readers other than the scheduler.

import { childNamed, element } from "../../kernel/cib/element.ts";
import type { Configuration } from "./configuration.ts";
import { engineOf, replicaAddress, replicaHosts } from "./replicas.ts";
import { type ConfiguredResource, readResource } from "./resources.ts";

/** None for any other resource. Of its parameters, a container has only those that concern its image. */
export function impliedPrimitives(configuration: Configuration, bundle: ConfiguredResource): ConfiguredResource[] {
  const engine = engineOf(bundle.config);
  const image = engine?.attributes["image"];
  if (engine === undefined || image === undefined) return [];

  const primitive = (id: string, type: string, parameters: Readonly<Record<string, string>>): ConfiguredResource => {
    const pairs = Object.entries(parameters).map(([name, value]) =>
      element("nvpair", { id: `${id}-${name}`, name, value }),
    );
    const set = element("instance_attributes", { id: `${id}-instance_attributes` }, pairs);
    return readResource(
      configuration,
      element("primitive", { id, class: "ocf", provider: "heartbeat", type }, [set]),
      bundle,
    );
  };
  const network = childNamed(bundle.config, "network")?.attributes ?? {};
  return replicaHosts(bundle.config, engine).flatMap(({ ip, container }) => {
    const address = ip === undefined ? undefined : replicaAddress(bundle.id, ip, network);
    return [
      ...(address === undefined ? [] : [primitive(address.id, "IPaddr2", address.parameters)]),
      primitive(container, engine.name, { image, allow_pull: "true" }),
    ];
  });
}

/** Undefined for a resource that is written in the configuration. */
export function implyingBundle(resource: ConfiguredResource): ConfiguredResource | undefined {
  return resource.parent?.children.includes(resource) === false ? resource.parent : undefined;
}
