// Finds the container bundles (`<bundle>` in the CIB) that cannot run: those of another engine than Podman, those that
// cannot be reached, and those whose agents are not installed.

import { childNamed } from "../../kernel/cib/element.ts";
import type { Diagnostics } from "../../model/validate/diagnostic.ts";
import type { Found } from "../../model/validate/structure.ts";
import type { OcfName } from "../classes/installed-ocf-agents.ts";

const OTHER_ENGINES = { docker: "Docker", rkt: "rkt" };

export async function checkBundle(
  { element, place }: Found,
  installed: (agent: OcfName) => Promise<object | string>,
  problems: Diagnostics,
): Promise<void> {
  for (const [name, title] of Object.entries(OTHER_ENGINES)) {
    if (childNamed(element, name) === undefined) continue;
    const text = `Bundles run only with Podman, not with ${title}. Replace <${name}> by <podman>, which has the same attributes.`;
    problems.add("error", "not-done", place, text);
  }
  if (childNamed(element, "podman") === undefined) return;

  const network = childNamed(element, "network")?.attributes ?? {};
  const hasAddresses = network["ip-range-start"] !== undefined;
  if (childNamed(element, "primitive") !== undefined && !hasAddresses && network["control-port"] === undefined) {
    const text =
      "The members cannot reach the resource in this bundle. Give it ip-range-start or control-port (in TypeScript: firstAddress or controlPort).";
    problems.add("error", "missing-parameter", place, text);
  }

  for (const type of hasAddresses ? ["podman", "IPaddr2"] : ["podman"]) {
    const metadata = await installed({ provider: "heartbeat", type });
    if (typeof metadata === "string") problems.add("warning", "plugin-missing", place, metadata);
  }
}
