// What the table of control methods (schema.ts) states about each method.

import type { TSchema } from "typebox";

/** `readOnly` may read everything but secrets and the output of services. `change` may do everything. */
export type Role = "readOnly" | "change";

export interface MethodAccess {
  /** The role that the caller's Unix groups must give. Responses to read-only callers are redacted (redactor.ts). */
  readonly role: Role;
  /**
   * What ACLs demand besides. `reads-something` suits a response that tells nothing about the CIB, and `reads-all` one
   * whose texts may quote any part of it, also a former one. `custom` has its policy in api/acl/policy.ts.
   */
  readonly acl: "none" | "reads-something" | "reads-all" | "writes-all" | "custom";
  /** Why a method that changes nothing needs the role `change`. Follows "would show" in the refusal. */
  readonly reveals?: string;
  readonly isRefusedWhileStopping?: true;
}

export interface MethodSpec {
  /**
   * A parameter `who` names the caller as the client claims it. The handler gets it combined with the verified user.
   */
  readonly params: TSchema;
  readonly result: TSchema;
  readonly access: MethodAccess;
}
