// Finds virtual IPs that are addresses through which the nodes communicate. Starting or stopping one would cut a node
// off, and get it fenced.

import { type Element, element } from "../kernel/cib/element.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { bindingOf, canonicalAddress, virtualIpsOf } from "../model/cib/virtual-ips.ts";
import { type Diagnostic, Diagnostics } from "../model/validate/diagnostic.ts";
import type { NodeConfig } from "../node/config/config.ts";
import { momentNow } from "../os/time-zone.ts";

export function nodeAddressProblems(written: Element, { nodes }: Pick<NodeConfig, "nodes">): Diagnostic[] {
  const owners = new Map(
    nodes.flatMap(({ name, links }) => links.map((link) => [canonicalAddress(link.address), name])),
  );
  const configuration = configurationAt(element("cib", {}, [written]), momentNow());

  const problems = new Diagnostics();
  for (const resource of virtualIpsOf(configuration)) {
    const { id } = resource;
    for (const address of bindingOf(resource, configuration).addresses) {
      const owner = owners.get(canonicalAddress(address));
      if (owner === undefined || address.startsWith("127.")) continue;

      const text = `The address ${address} of "${id}" is the own address of ${owner}, which would be cut off and fenced. Choose a free one.`;
      problems.add("warning", "unsafe-setting", { parent: undefined, name: "primitive", id }, text);
    }
  }
  return problems.list();
}
