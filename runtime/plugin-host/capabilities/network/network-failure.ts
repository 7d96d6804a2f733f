// Converts socket and TLS errors for plugins.

import { AgentError } from "../../../../sdk/errors.ts";
import { errorText, systemCode } from "../../../os/errors.ts";
import { PluginError } from "../../plugin-error.ts";

/** Converts an error to an AgentError about `peer`, which is a URL, `host:port` or a path. Denials pass unchanged. */
export function networkFailure(peer: string, error: unknown, what = "cannot be reached"): AgentError | PluginError {
  if (error instanceof AgentError || error instanceof PluginError) return error;
  const code = systemCode(error);
  // These are the codes of Node's HTTP parser.
  const problem = code.startsWith("HPE_") ? "has sent no valid HTTP response" : what;
  const text = `${peer} ${problem} (${code || errorText(error)}).`;
  return new AgentError("generic", text, { cause: error, systemCode: code || undefined });
}
