// Refuses unsafe changes of a node's transient attribute "maintenance", which `stop --keep-services` sets.

import type { Element } from "../../../kernel/cib/element.ts";
import { isTrue } from "../../../model/values/text.ts";
import { keptServicesOf } from "../../footprint.ts";
import type { RequestOutcome } from "../../messages.ts";
import type { ConfiguredNode } from "../status/node-states.ts";
import { refuseKeepServices } from "./kept-services.ts";

/** The refusal of this change, if it is unsafe. A null value deletes the attribute. */
export function refuseMaintenanceChange(
  cib: Element,
  node: ConfiguredNode,
  value: string | null,
  isPrimary: boolean,
): RequestOutcome | undefined {
  if (value === null || !isTrue(value)) return refuseEnd(cib, node);

  const reason = refuseKeepServices(cib, node, isPrimary);
  return reason === undefined ? undefined : { outcome: "refused", code: "no-quorum", reason };
}

/**
 * Refuses to end the maintenance of an offline node that has left services running. The node would be fenced for these
 * healthy services. Without fencing, they would start a second time.
 */
function refuseEnd(cib: Element, { id, name }: ConfiguredNode): RequestOutcome | undefined {
  const services = keptServicesOf(cib, `${id}`);
  if (services.length === 0) return undefined;

  const remedy = `Start Systole on ${name}. If it cannot come back, run "systole fence ${name}"`;
  const reason = `Nothing was changed: ${name} is offline, and has left ${services.join(", ")} running. ${remedy}.`;
  return { outcome: "refused", code: "protected", reason };
}
