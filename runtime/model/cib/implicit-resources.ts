// The resources that a bundle implies: an address, a container and a connection for each replica. The status names them, but the configuration does not.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { engineOf, replicaAddress, replicaHosts } from "./replicas.ts";
import { isResource, primitiveIds } from "./resources.ts";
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

const KNOWN = new WeakMap<Element, { readonly bundles: readonly Element[]; readonly written: ReadonlySet<string> }>();

function indexOf(resources: Element) {
  const known = KNOWN.get(resources);
  if (known !== undefined) return known;

  const bundles = childrenNamed(resources, "bundle");
  const ids = (parent: Element): string[] =>
    parent.children.filter(isResource).flatMap((child) => [child.attributes["id"] ?? "", ...ids(child)]);
  const index = { bundles, written: new Set(bundles.length === 0 ? [] : ids(resources)) };
  KNOWN.set(resources, index);
  return index;
}

/** It judges by the id, so that it also knows the parts of a replica that the bundle no longer has. */
export function implicitResource(cib: Element, id: string): ImplicitResource | undefined {
  const resources = configSection(cib, "resources");
  if (resources === undefined) return undefined;

  const { bundles, written } = indexOf(resources);
  for (const element of written.has(id) ? [] : bundles) {
    const bundle = element.attributes["id"] ?? "";
    if (!id.startsWith(bundle)) continue;
    const [kind] = SUFFIXES.find(([, suffix]) => suffix.test(id.slice(bundle.length))) ?? [];
    if (kind !== undefined && (kind !== "connection" || hasContent(element))) return { bundle, kind };
  }
  return undefined;
}

/** The ids under which a resource has histories and events: its primitives, and what it implies if it is a bundle. */
export function recordedIds(resource: Element): string[] {
  const engine = resource.name === "bundle" ? engineOf(resource) : undefined;
  if (engine === undefined) return primitiveIds(resource);

  const network = childNamed(resource, "network")?.attributes ?? {};
  const implicit = replicaHosts(resource, engine).flatMap(({ name, ip, container }) => [
    ...(ip === undefined ? [] : [replicaAddress(resource.attributes["id"] ?? "", ip, network).id]),
    container,
    ...(hasContent(resource) ? [name] : []),
  ]);
  return [...new Set(implicit), ...primitiveIds(resource)];
}

function hasContent(bundle: Element): boolean {
  return childNamed(bundle, "primitive") !== undefined;
}
