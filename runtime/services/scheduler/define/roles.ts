// The spellings of roles.

import type { Role } from "./definitions.ts";

const ROLES = new Map<string, Role>([
  ["stopped", "Stopped"],
  ["started", "Started"],
  ["unpromoted", "Unpromoted"],
  ["slave", "Unpromoted"],
  ["promoted", "Promoted"],
  ["master", "Promoted"],
]);

export function parseRole(text: string | undefined): Role | undefined {
  return text === undefined ? undefined : ROLES.get(text.toLowerCase());
}
