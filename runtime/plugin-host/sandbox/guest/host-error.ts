// Decodes the error with which the host answers a request.

import { AgentError } from "../../../../sdk/errors.ts";
import { isRecord } from "../../../kernel/objects.ts";

/** `error`: a WireError. */
export function hostError(error: Readonly<Record<string, unknown>>): AgentError {
  const { code, systemCode, denied } = isRecord(error["data"]) ? error["data"] : {};
  const failure = new AgentError("generic", String(error["message"]), {
    systemCode: typeof systemCode === "string" ? systemCode : undefined,
    denied: denied === true,
  });
  return typeof code === "string" ? Object.assign(failure, { code }) : failure;
}
