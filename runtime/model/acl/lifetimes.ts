// Judges changes of lifetimes by a user's ACL rules. The coordinator ends a standby or a maintenance with its own
// rights, so a user who adds, changes or removes a lifetime needs the right to end that mode directly.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { modeEndEdits } from "../edits/cluster.ts";
import { type Lifetime, lifetimesIn, type Setting } from "../records/lifetimes.ts";
import type { Rule } from "./rules.ts";
import { deniedWrite } from "./writes.ts";

/** The first mode whose lifetime the change touches, and that the rules do not allow to end. */
export function deniedLifetime(before: Element, after: Element, rules: readonly Rule[]): Setting | undefined {
  const [old, wanted] = [lifetimesIn(before), lifetimesIn(after)];
  return [...missingIn(old, wanted), ...missingIn(wanted, old)].find((setting) => !mayEnd(after, setting, rules));
}

function missingIn(others: readonly Lifetime[], lifetimes: readonly Lifetime[]): Lifetime[] {
  const keyOf = ({ path: _, ...lifetime }: Lifetime): string => JSON.stringify(lifetime);
  const keys = new Set(others.map(keyOf));
  return lifetimes.filter((lifetime) => !keys.has(keyOf(lifetime)));
}

function mayEnd(cib: Element, setting: Setting, rules: readonly Rule[]): boolean {
  const end = modeEndEdits(cib, setting);
  // The change removes the node.
  if ("refused" in end) return true;

  const ended = applyEdits(cib, end.edits);
  return ended.ok && deniedWrite(cib, ended.cib, rules) === undefined;
}
