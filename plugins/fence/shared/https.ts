// The connection to a management server: its certificate, which is often self-signed, and an optional proxy.

import { AgentError, type Fetch, type FetchOptions, type FetchResult, isAgentError, Type } from "systole/sdk";

const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/;

/** The parameter `proxy`. The node redacts a password in any URL. */
export const ProxyUrl = Type.Optional(
  Type.String({
    description: "HTTP proxy for the requests, such as http://proxy.example.net:3128",
    pattern: "^https?://[^/?#\\s]+/?$",
  }),
);

/** For `permissions.net`. It grants nothing while the parameter is unset. */
export const PROXY_GRANT = "proxy {proxy}";

interface Route {
  readonly ca?: string | undefined;
  readonly fingerprint?: string | undefined;
  readonly proxy?: string | undefined;
}

export function proxyOption({ proxy }: Pick<Route, "proxy">): FetchOptions {
  return proxy === undefined ? {} : { proxy };
}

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
  { ca, fingerprint, proxy }: Route,
): Promise<FetchResult> {
  const tls = { ...(ca === undefined ? {} : { ca }), ...(fingerprint === undefined ? {} : { pinSha256: fingerprint }) };
  try {
    return await fetch(url, { ...options, ...proxyOption({ proxy }), tls });
  } catch (error) {
    if (!isAgentError(error) || !UNTRUSTED.test(error.systemCode ?? "")) throw error;
    throw new AgentError(
      "not-configured",
      `${new URL(url).host} has a certificate that is not trusted here (${error.systemCode}). Give its authority in the parameter ca, or pin its fingerprint.`,
    );
  }
}
