// Arbiter that keeps its register, one small document, on a web server, with conditional requests (RFC 9110, section
// 13). GET returns the content and its ETag, PUT with If-Match replaces it, and PUT with If-None-Match: * creates it.
// `systole arbiter` is such a server. Any other must honor If-Match for PUT and write durably.

import { AgentError, defineArbiter, type RegisterContent, Secret, type Static, Type } from "systole/sdk";

const QUOTED_CHARACTERS = 200;

const parameters = Type.Object({
  url: Type.String({
    description: "URL of the register, unique per cluster, such as https://third.example.net:7800/registers/shop",
    pattern: "^https?://",
  }),
  token: Type.Optional(Secret("Sent as authorization: Bearer TOKEN")),
  ca: Type.Optional(
    Type.String({ description: "Certificate authorities in PEM that are trusted instead of this machine's" }),
  ),
  pinSha256: Type.Optional(
    Type.String({ description: "SHA-256 fingerprint in hexadecimal that pins the server's certificate" }),
  ),
});

function common({ token, ca, pinSha256 }: Static<typeof parameters>) {
  const trust = { ...(ca === undefined ? {} : { ca }), ...(pinSha256 === undefined ? {} : { pinSha256 }) };
  const authorization: Record<string, string> = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return { authorization, tls: Object.keys(trust).length === 0 ? {} : { tls: trust } };
}

function unexpected(what: string, { status, text }: { readonly status: number; readonly text: string }): AgentError {
  const excerpt = text.trim().slice(0, QUOTED_CHARACTERS);
  const hint = status === 401 || status === 403 ? " Check the token on both sides." : "";
  return new AgentError(
    "generic",
    `The server answered ${status} to ${what}${excerpt === "" ? "." : `: ${excerpt}`}${hint}`,
  );
}

function contentOf(text: string, etag: string | undefined): RegisterContent {
  // A weak ETag does not identify the exact content (RFC 9110, section 8.8.1).
  if (etag === undefined || !/^"[^"]*"$/.test(etag))
    throw new AgentError(
      "not-configured",
      `The server gives ${etag === undefined ? "no ETag" : "a weak ETag"}, so conditional writes are impossible. Use a server that gives strong ETags, such as "systole arbiter".`,
    );
  return { text, tag: etag };
}

export default defineArbiter({
  name: "http-register",
  summary: "A register on a web server, by PUT with If-Match",
  parameters,
  permissions: { net: ["{url}"] },
  timeouts: { read: "5s", replace: "5s" },
  async read({ fetch, params }) {
    const { authorization, tls } = common(params);
    const response = await fetch(params.url, { headers: { ...authorization, "cache-control": "no-cache" }, ...tls });
    if (response.status === 404) return undefined;
    if (response.status !== 200) throw unexpected("GET", response);
    return contentOf(response.text, response.headers["etag"]);
  },
  async replace({ text, expectedTag }, { fetch, params }) {
    const { authorization, tls } = common(params);
    const condition: Record<string, string> =
      expectedTag === undefined ? { "if-none-match": "*" } : { "if-match": expectedTag };
    const headers = { ...authorization, ...condition, "content-type": "application/json" };
    const response = await fetch(params.url, { method: "PUT", headers, body: text, ...tls });
    if (response.status === 200 || response.status === 201 || response.status === 204) return "replaced";
    if (response.status === 412) return "conflict";
    throw unexpected("PUT", response);
  },
});
