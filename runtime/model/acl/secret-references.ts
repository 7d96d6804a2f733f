// Treats secret references as privileged settings (privileged-settings.ts): a node resolves them as root, and an agent
// may publish any parameter.

import type { Element } from "../../kernel/cib/element.ts";
import { isSecretReference } from "../secrets.ts";
import { type PrivilegedKind, spreads } from "./privileged-settings.ts";

const SECRET_REFERENCES: PrivilegedKind = {
  isPrivileged: (_name, value) => isSecretReference(value),
  isOverride: (value) => !isSecretReference(value),
  inheritsDefaults: false,
};

export function spreadsSecretReference(before: Element, after: Element): boolean {
  return spreads(SECRET_REFERENCES, before, after);
}
