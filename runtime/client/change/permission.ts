// Asks the node whether its ACLs would refuse a change. The client cannot tell, because the rules and what they protect may be hidden from it.

import { isPartialView } from "../../model/acl/partial.ts";
import { ACL_FEATURE_LEVEL } from "../../model/acl/rules.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import type { Draft } from "./types.ts";

/** Undefined if they allow it. */
export async function aclRefusal(connection: Connection, { before, edits }: Draft): Promise<string | undefined> {
  if (edits.length === 0 || (connection.hello.featureLevel ?? 0) < ACL_FEATURE_LEVEL) return undefined;
  if (!isPartialView(before) && !propertiesOf(before, momentNow()).aclsEnforced) return undefined;

  return (await connection.call("acl-check", { edits }, { timeoutMs: QUERY_TIMEOUT_MS })).refusal;
}
