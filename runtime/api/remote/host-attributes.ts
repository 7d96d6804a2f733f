// The attributes that a guest may write for the node of its machine or container, under
// `container-attribute-target=host`.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId, isResource, primitiveIds, primitivesOf, readResource } from "../../model/cib/resources.ts";
import { configSection, configuredNodes } from "../../model/cib/sections.ts";
import { activeResources } from "../../services/controller/status/history.ts";

export interface HostWrite {
  readonly guest: string;
  /** The instance whose agent writes. It must be one that may run on the guest. */
  readonly resource: string;
  readonly node: string;
  readonly name: string;
}

/**
 * Only the resource's promotion score and the names that begin with its id, so that a guest cannot stop or fence its
 * host.
 */
export function mayWriteOnHost(cib: Element, { guest, resource, node, name }: HostWrite): boolean {
  const id = baseId(resource);
  const isOwnName = name === `master-${id}` || name === `master-${resource}` || name.startsWith(`${id}-`);
  const host = remoteNodes(cib).get(guest)?.host;
  const nodeId = configuredNodes(cib).find(({ attributes }) => attributes["uname"] === node)?.attributes["id"] ?? node;
  return isOwnName && host !== undefined && activeResources(cib, nodeId).includes(host) && targetsHost(cib, id);
}

function targetsHost(cib: Element, id: string): boolean {
  const top = configSection(cib, "resources")?.children.find(
    (one) => isResource(one) && primitiveIds(one).includes(id),
  );
  const primitives = top === undefined ? [] : primitivesOf(readResource(configurationAt(cib, lastWritten(cib)), top));
  return primitives.find((one) => one.id === id)?.meta.get("container-attribute-target") === "host";
}
