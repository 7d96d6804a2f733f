// The audit log of capability calls, and the permissions that follow from it.

export { type Audit, openAudit, proposePermissions } from "./capabilities/audit.ts";
