// Entry point for the audit log of capability calls, and for the permissions that are proposed from that log.

export { type Audit, openAudit, proposePermissions } from "./capabilities/audit.ts";
