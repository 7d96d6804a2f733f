// What ACLs mean for a change: whether they would refuse it, and who loses access if it enables them.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import type { Draft } from "./types.ts";

/**
 * Why ACLs would refuse the edits; undefined if they allow them. The node is asked, because the rules and what they
 * protect may be hidden from the client.
 */
export async function aclRefusal(
  connection: Connection,
  { before, edits }: Pick<Draft, "before" | "edits">,
): Promise<string | undefined> {
  if (edits.length === 0) return undefined;
  if (!isPartialView(before) && !isEnforced(before)) return undefined;

  return (await connection.call("acl-check", { edits }, { timeoutMs: QUERY_TIMEOUT_MS })).refusal;
}

export function denialWarnings(denial: string | undefined): Problem[] {
  return denial === undefined ? [] : [problem("not-allowed", `This change would be refused: ${denial}`)];
}

export function aclWarnings(before: Element, after: Element): Problem[] {
  if (!isEnforced(after) || isEnforced(before)) return [];
  const text =
    "Users without a role lose their access, except root and hacluster. An agent that calls Pacemaker's commands other than crm_node as another user fails until that user has a role. See docs/operate/acls.md.";
  return [problem("access-lost", text)];
}

function isEnforced(cib: Element): boolean {
  return propertiesOf(cib, momentNow()).aclsEnforced;
}
