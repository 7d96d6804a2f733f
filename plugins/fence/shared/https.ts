// HTTPS to a management server, whose certificate is rarely signed by an authority that the node trusts.

import { AgentError, type Fetch, type FetchOptions, type FetchResult, isAgentError } from "systole/sdk";

const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/;

export function originOf(scheme: "http" | "https", address: string, port: number): string {
  return `${scheme}://${address.includes(":") ? `[${address}]` : address}:${port}`;
}

/**
 * Sends a request. The server's certificate must have the fingerprint, or else be signed by `ca` or by an authority of
 * this machine.
 */
export async function fetchTrusted(
  fetch: Fetch,
  url: string,
  options: FetchOptions,
  { ca, fingerprint }: { readonly ca?: string | undefined; readonly fingerprint?: string | undefined },
): Promise<FetchResult> {
  const tls = { ...(ca === undefined ? {} : { ca }), ...(fingerprint === undefined ? {} : { pinSha256: fingerprint }) };
  try {
    return await fetch(url, { ...options, tls });
  } catch (error) {
    if (!isAgentError(error) || !UNTRUSTED.test(error.systemCode ?? "")) throw error;
    throw new AgentError(
      "not-configured",
      `${new URL(url).host} has a certificate that is not trusted here (${error.systemCode}). Give its authority in the parameter ca, or pin its fingerprint.`,
    );
  }
}
