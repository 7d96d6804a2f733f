// `remote-grants` lets an agent write cluster properties and the attributes of other nodes. So it is a privileged setting.

import type { Element } from "../../kernel/cib/element.ts";
import { type PrivilegedKind, spreads } from "./privileged-settings.ts";

const REMOTE_GRANTS: PrivilegedKind = {
  isPrivileged: (name) => name === "remote-grants",
  // A narrow grant can override a wide one.
  isOverride: () => true,
  inheritsDefaults: true,
};

export function spreadsRemoteGrant(before: Element, after: Element): boolean {
  return spreads(REMOTE_GRANTS, before, after);
}
