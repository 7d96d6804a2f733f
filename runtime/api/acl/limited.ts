// A request of a user to whom ACLs apply, and its refusal.

import type { Privileges } from "../../model/acl/privileges.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiMethod, ApiParams, ApiResult } from "../../protocol/control/schema.ts";

/** The methods that have a handler. The other three concern the connection, so the server answers them itself. */
export type HandledMethod = Exclude<ApiMethod, "subscribe" | "look-only" | "act-as">;

/** Runs a handler, without regard to ACLs. `isRedacted`: it answers as to a read-only caller. */
export type Call = <Method extends HandledMethod>(
  method: Method,
  params: ApiParams<Method>,
  isRedacted?: boolean,
) => ApiResult<Method> | Promise<ApiResult<Method>>;

/** A user whom ACLs limit. */
export interface Limited {
  readonly name: string;
  readonly privileges: Privileges;
  readonly call: Call;
}

/** `what` completes "may not …". */
export function denial(name: string, { rules }: Privileges, what: string): SystoleError {
  const broken = rules.find(({ paths }) => paths === undefined);
  const cause =
    broken === undefined
      ? `The cluster's ACLs do not allow ${name} to ${what}.`
      : `${name} has no access, because the ACL permission "${broken.id}" cannot be evaluated.`;
  const next = rules.length === 0 ? "for a role" : "to change the roles";
  return new SystoleError("not-allowed", `${cause} Ask an administrator ${next}. See docs/operate/acls.md.`);
}
