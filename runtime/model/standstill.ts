// Marks a CIB as one of a running Systole cluster, for the scheduler.
//
// Without quorum, Pacemaker still starts resources under no-quorum-policy freeze and ignore, and `simulate` plans as it does. A node of Systole starts nothing
// then, so its plans must not stop a service in order to move it, or to make room for another.

import { type Element, withAttributes } from "../kernel/cib/element.ts";
import { isTrue } from "./values/text.ts";

const STANDSTILL = "systole-standstill";

/** The same CIB if it has quorum. */
export function withStandstill(cib: Element): Element {
  return isTrue(cib.attributes["have-quorum"]) ? cib : withAttributes(cib, { [STANDSTILL]: "1" });
}

export function hasStandstill(cib: Element): boolean {
  return isTrue(cib.attributes[STANDSTILL]);
}
