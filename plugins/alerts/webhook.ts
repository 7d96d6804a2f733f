// Alert sink that POSTs each alert as JSON. 2xx is success, 410 stops delivery, and anything else is retried, honoring
// Retry-After. With a key, each request is signed, so that the server can authenticate it.

import { createHmac } from "node:crypto";
import { AgentError, type Alert, CLEARTEXT_URL, defineAlertSink, Secret, Type } from "systole/sdk";

const QUOTED_CHARACTERS = 200;
const CLEARTEXT = {
  unless: { allowCleartext: true },
  reason:
    "Its token crosses the network unencrypted. Use an https:// URL, or accept the risk with allowCleartext=true.",
};

/** RFC 9110, 15.5.11. */
const GONE = 410;

/** Retry-After: seconds, or a date (RFC 9110, 10.2.3). */
function parseRetryAfter(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  if (/^\s*\d{1,9}\s*$/.test(header)) return Number(header) * 1_000;
  const untilEpochMs = Date.parse(header);
  return Number.isNaN(untilEpochMs) ? undefined : Math.max(0, untilEpochMs - Date.now());
}

function headersFor(
  alert: Alert,
  body: string,
  key: string | undefined,
  token: string | undefined,
): Record<string, string> {
  const signature = key === undefined ? undefined : createHmac("sha256", key).update(body).digest("hex");
  return {
    "content-type": "application/json",
    // The same in every retry.
    "x-systole-delivery": alert.deliveryId,
    ...(signature === undefined ? {} : { "x-systole-signature": `sha256=${signature}` }),
    ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
  };
}

export default defineAlertSink({
  name: "webhook",
  summary: "Posts each alert as JSON to a web server",
  parameters: Type.Object({
    url: Type.Optional(
      Type.String({
        description: "Target URL; by default the value of the recipient",
        pattern: "^https?://",
      }),
    ),
    key: Type.Optional(
      Secret("Key of the signature, HMAC-SHA256 of the body, in the header x-systole-signature: sha256=HEX"),
    ),
    token: Type.Optional(Secret("Sent as authorization: Bearer TOKEN")),
    allowCleartext: Type.Optional(
      Type.Boolean({ description: "Accepts that the token is sent to an http:// URL, unencrypted" }),
    ),
    ca: Type.Optional(
      Type.String({ description: "Certificate authorities in PEM that are trusted instead of this machine's" }),
    ),
    pinSha256: Type.Optional(
      Type.String({ description: "SHA-256 fingerprint in hexadecimal that pins the server's certificate" }),
    ),
  }),
  // The key is never sent.
  unsafe: [
    { ...CLEARTEXT, when: { token: true, url: CLEARTEXT_URL } },
    { ...CLEARTEXT, when: { token: true, url: false, recipient: CLEARTEXT_URL } },
  ],
  permissions: { net: ["{url}", "{recipient}"] },
  timeouts: { deliver: "10s" },
  async deliver(alert, { fetch, params }) {
    const url = params.url ?? alert.recipient;
    if (url === undefined)
      throw new AgentError(
        "not-configured",
        "There is no URL: set the instance attribute url, or add a recipient with one.",
      );

    const body = JSON.stringify(alert);
    const { ca, pinSha256, key, token } = params;
    const trust = { ...(ca === undefined ? {} : { ca }), ...(pinSha256 === undefined ? {} : { pinSha256 }) };
    const tls = Object.keys(trust).length === 0 ? {} : { tls: trust };
    const headers = headersFor(alert, body, key, token);
    const { status, text, headers: responseHeaders } = await fetch(url, { method: "POST", headers, body, ...tls });

    if (status >= 200 && status < 300) return;
    const excerpt = text.trim().slice(0, QUOTED_CHARACTERS);
    const reason = `The server answered ${status}${excerpt === "" ? "" : `: ${excerpt}`}`;
    if (status === GONE) return { gone: true, reason };
    const retryAfterMs = parseRetryAfter(responseHeaders["retry-after"]);
    if (retryAfterMs !== undefined) return { retryAfterMs, reason };
    throw new AgentError("generic", reason);
  },
});
