import { AgentError, defineArbiter, Type } from "systole/sdk";

export default defineArbiter({
  name: "document",
  summary: "A document on a server with conditional requests, which never reuses an ETag",
  strict: true,
  parameters: Type.Object({ url: Type.String({ description: "URL of the document" }) }),
  permissions: { net: ["{url}"] },

  async read({ fetch, params }) {
    const { status, headers, text } = await fetch(params.url);
    if (status === 404) return undefined;
    const tag = headers["etag"];
    if (status !== 200 || tag === undefined) throw new AgentError("generic", `No document with an ETag (${status}).`);
    return { text, tag };
  },
  async replace({ text, expectedTag }, { fetch, params }) {
    const headers = expectedTag === undefined ? { "if-none-match": "*" } : { "if-match": expectedTag };
    const { status } = await fetch(params.url, { method: "PUT", headers, body: text });
    if (status === 412) return "conflict";
    if (status >= 300) throw new AgentError("generic", `The server answered ${status}.`);
    return "replaced";
  },
});
