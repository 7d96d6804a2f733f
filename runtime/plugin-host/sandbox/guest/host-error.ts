// Decodes an error response of the plugin host into an AgentError.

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
