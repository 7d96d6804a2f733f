// Warns of resources that may run on a remote node, and whose well-known agent lacks a grant: the permission to write
// cluster properties or other nodes' attributes from there.

import type { Element } from "../../../kernel/cib/element.ts";
import { grantCommand } from "../../../model/cib/remote-grants.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { primitiveIds } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import type { Diagnostic } from "../../../model/validate/diagnostic.ts";

export async function missingGrants(cib: Element): Promise<Diagnostic[]> {
  const nodes = [...remoteNodes(cib).keys()];
  const resources = configSection(cib, "resources");
  if (nodes.length === 0 || resources === undefined) return [];

  const lacking = primitiveIds(resources).filter((id) => grantCommand(cib, id) !== undefined);
  if (lacking.length === 0) return [];

  // This module needs the scheduler, which is large, so it is loaded only here.
  const { resourcesAllowedOn } = await import("../../../node/remote/placement.ts");
  return lacking
    .filter((id) => nodes.some((node) => resourcesAllowedOn(cib, node).has(id)))
    .map((id) => ({
      severity: "warning",
      code: "grant-missing",
      element: "primitive",
      id,
      path: `/cib/configuration/resources//primitive[@id='${id}']`,
      text: `${id} may run on a remote node, where its agent cannot replicate without a grant: ${grantCommand(cib, id)}`,
    }));
}
