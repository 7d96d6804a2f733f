// Converts socket and TLS errors for plugins.

import { AgentError } from "../../../../sdk/errors.ts";
import { errorText, systemCode } from "../../../os/errors.ts";
import { PluginError } from "../../plugin-error.ts";

/** OpenSSL's codes for a server that offers only obsolete TLS versions. */
const OLD_TLS: ReadonlySet<string> = new Set(["ERR_SSL_UNSUPPORTED_PROTOCOL", "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION"]);

/** `peer`: a URL, `host:port` or a path. Denials pass unchanged. */
export function networkFailure(peer: string, error: unknown, what = "cannot be reached"): AgentError | PluginError {
  if (error instanceof AgentError || error instanceof PluginError) return error;
  const code = systemCode(error);
  const host = /^https?:/i.test(peer) ? new URL(peer).host : peer;
  const text = OLD_TLS.has(code)
    ? `${host} does not offer TLS 1.2 or later, and older versions are refused (${code}).`
    : `${peer} ${what} (${code || errorText(error)}).`;
  return new AgentError("generic", text, { cause: error, systemCode: code || undefined });
}
