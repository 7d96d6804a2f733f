// What the sinks that use HTTP share: the URL, the credentials, and the meaning of a response. 2xx is success, 410
// stops delivery, and anything else is retried, honoring Retry-After.

import {
  AgentError,
  basicAuthorization,
  CLEARTEXT_URL,
  type FetchOptions,
  type FetchResult,
  type NotDelivered,
  Secret,
  Type,
  type UnsafeSetting,
} from "systole/sdk";
import { TRUST_PARAMETERS, type Trust, trustOf } from "./trust.ts";

const QUOTED_CHARACTERS = 200;
/** RFC 9110, 15.5.11. */
const GONE = 410;

export const ACCESS_PARAMETERS = {
  token: Type.Optional(Secret("Sent as authorization: Bearer TOKEN")),
  allowCleartext: Type.Optional(
    Type.Boolean({ description: "Accepts that secrets are sent to an http:// URL, unencrypted" }),
  ),
  ...TRUST_PARAMETERS,
};

interface Access extends Trust {
  readonly token?: string;
  readonly username?: string;
  readonly password?: string;
}

/** The settings that send one of these secret parameters over the network unencrypted. */
export function cleartextSettings(...secrets: readonly string[]): UnsafeSetting[] {
  return secrets.flatMap((name) => {
    const reason = `Its ${name} crosses the network unencrypted. Use an https:// URL, or accept the risk with allowCleartext=true.`;
    const unless = { allowCleartext: true };
    return [
      { when: { [name]: true, url: CLEARTEXT_URL }, unless, reason },
      { when: { [name]: true, url: false, recipient: CLEARTEXT_URL }, unless, reason },
    ];
  });
}

export function targetUrl(parameter: string | undefined, recipient: string | undefined): string {
  const url = parameter ?? recipient;
  if (url !== undefined) return url;
  throw new AgentError(
    "not-configured",
    "There is no URL: set the instance attribute url, or add a recipient with one.",
  );
}

function authorizationOf({ token, username, password }: Access): string | undefined {
  if (username === undefined && password === undefined) return token === undefined ? undefined : `Bearer ${token}`;
  if (username !== undefined && password !== undefined && token === undefined)
    return basicAuthorization(username, password);
  throw new AgentError("not-configured", "Set either token, or both username and password.");
}

/** The options of a request with these headers, the credentials and the trusted certificates. */
export function requestOptions(access: Access, headers: Readonly<Record<string, string>> = {}): FetchOptions {
  const authorization = authorizationOf(access);
  const tls = trustOf(access);
  return {
    headers: { ...headers, ...(authorization === undefined ? {} : { authorization }) },
    ...(Object.keys(tls).length === 0 ? {} : { tls }),
  };
}

/** Retry-After: seconds, or a date (RFC 9110, 10.2.3). */
function parseRetryAfter(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  if (/^\s*\d{1,9}\s*$/.test(header)) return Number(header) * 1_000;
  const untilEpochMs = Date.parse(header);
  return Number.isNaN(untilEpochMs) ? undefined : Math.max(0, untilEpochMs - Date.now());
}

/** Undefined if the server has accepted the request. Throws for a failure without instructions. */
export function deliveryResult({ status, text, headers }: FetchResult): NotDelivered | undefined {
  if (status >= 200 && status < 300) return undefined;
  const excerpt = text.trim().slice(0, QUOTED_CHARACTERS);
  const reason = `The server answered ${status}${excerpt === "" ? "" : `: ${excerpt}`}`;
  if (status === GONE) return { gone: true, reason };
  const retryAfterMs = parseRetryAfter(headers["retry-after"]);
  if (retryAfterMs !== undefined) return { retryAfterMs, reason };
  throw new AgentError("generic", reason);
}
