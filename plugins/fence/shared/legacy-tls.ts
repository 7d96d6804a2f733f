// The parameter with which an operator accepts the obsolete TLS of an old device, and the error that points to it.

import { AgentError, Type } from "systole/sdk";

export const LegacyTls = Type.Optional(
  Type.Boolean({ description: "Also accept TLS 1.0 and 1.1, small keys and unsafe renegotiation, for old firmware" }),
);

/**
 * Turns the node's error about obsolete TLS, which advises plugin authors, into advice for operators. Undefined for any
 * other error. `better`: what to try first.
 */
export function obsoleteTls(error: unknown, better: string): AgentError | undefined {
  if (!(error instanceof Error) || !error.message.includes("legacyTls")) return undefined;
  const [what] = error.message.split(". ");
  return new AgentError("not-configured", `${what}. ${better}, or set the parameter legacyTls=true.`);
}
