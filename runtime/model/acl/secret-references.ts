// Treats secret references and files as privileged settings (privileged-settings.ts). A node resolves a reference as
// root, and an agent may publish any parameter. It also writes a file as root.

import type { Element } from "../../kernel/cib/element.ts";
import { isNodeParameter } from "../files/parameters.ts";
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

const FILES: PrivilegedKind = { isPrivileged: isNodeParameter, isOverride: () => false, inheritsDefaults: false };

export function spreadsFile(before: Element, after: Element): boolean {
  return spreads(FILES, before, after);
}
