// The resources that a bundle implies: an address, a container and a connection for each replica. The status names
// them, but the configuration does not.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import type { Configuration } from "./configuration.ts";
import { engineOf, replicaAddress, replicaHosts } from "./replicas.ts";
import { type ConfiguredResource, isResource, primitiveIds, readResource, resourceIds } from "./resources.ts";
import { configSection } from "./sections.ts";

export interface ImplicitResource {
  readonly bundle: string;
  readonly kind: "address" | "container" | "connection";
}

/** What follows the id of the bundle. */
const SUFFIXES: readonly (readonly [ImplicitResource["kind"], RegExp])[] = [
  ["address", /^-ip-[\da-f]*\.[\da-f.]+$/i],
  ["container", /^-(?:docker|podman)-\d+$/],
  ["connection", /^-\d+$/],
];

const indexOf = memoize((resources: Element) => {
  const bundles = childrenNamed(resources, "bundle");
  const ids = bundles.length === 0 ? [] : resources.children.filter(isResource).flatMap(resourceIds);
  return { bundles, written: new Set(ids) };
});

/**
 * The bundle and the kind of an implicit resource, or undefined for any other id. It goes by the form of the id, so it
 * also recognises the parts of a replica that the bundle no longer has.
 */
export function implicitResource(cib: Element, id: string): ImplicitResource | undefined {
  const resources = configSection(cib, "resources");
  if (resources === undefined) return undefined;

  const { bundles, written } = indexOf(resources);
  for (const config of written.has(id) ? [] : bundles) {
    const bundle = config.attributes["id"] ?? "";
    if (!id.startsWith(bundle)) continue;
    const [kind] = SUFFIXES.find(([, suffix]) => suffix.test(id.slice(bundle.length))) ?? [];
    if (kind !== undefined && (kind !== "connection" || hasContent(config))) return { bundle, kind };
  }
  return undefined;
}

/** The ids under which a resource has histories and events: its primitives, and what it implies if it is a bundle. */
export function recordedIds(resource: Element): string[] {
  const engine = resource.name === "bundle" ? engineOf(resource) : undefined;
  if (engine === undefined) return primitiveIds(resource);

  const implicit = replicasOf(resource, engine).flatMap(({ name, address, container }) => [
    ...(address === undefined ? [] : [address.id]),
    container,
    ...(hasContent(resource) ? [name] : []),
  ]);
  return [...new Set(implicit), ...primitiveIds(resource)];
}

/**
 * A bundle's addresses and containers as primitives, for readers other than the scheduler. A container gets only the
 * parameters that concern its image.
 */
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
  return replicasOf(bundle.config, engine).flatMap(({ address, container }) => [
    ...(address === undefined ? [] : [primitive(address.id, "IPaddr2", address.parameters)]),
    primitive(container, engine.name, { image, allow_pull: "true" }),
  ]);
}

/** The bundle that implies this resource. Undefined for a resource that is written in the configuration. */
export function implyingBundle(resource: ConfiguredResource): ConfiguredResource | undefined {
  return resource.parent?.children.includes(resource) === false ? resource.parent : undefined;
}

function replicasOf(bundle: Element, engine: Element) {
  const id = bundle.attributes["id"] ?? "";
  const network = childNamed(bundle, "network")?.attributes ?? {};
  return replicaHosts(bundle, engine).map(({ name, ip, container }) => ({
    name,
    container,
    address: ip === undefined ? undefined : replicaAddress(id, ip, network),
  }));
}

function hasContent(bundle: Element): boolean {
  return childNamed(bundle, "primitive") !== undefined;
}
