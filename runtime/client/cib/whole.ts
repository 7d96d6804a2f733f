// Refuses to schedule a CIB of which ACLs hide a part, because the plan would be wrong.

import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView, PLAN_UNKNOWN } from "../../model/acl/partial.ts";
import { SystoleError } from "../../os/errors.ts";

/** @throws SystoleError `not-allowed` */
export function requireWholeCib(cib: Element): void {
  if (isPartialView(cib))
    throw new SystoleError(
      "not-allowed",
      `${PLAN_UNKNOWN} Ask an administrator to run this, or for read access to the whole CIB.`,
    );
}
