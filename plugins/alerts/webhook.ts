// Alert sink that POSTs each alert or notice as JSON: as it is, or in the form of a template. With a key, each request
// is signed, so that the server can authenticate it.

import { createHmac } from "node:crypto";
import {
  AgentError,
  type Alert,
  defineAlertSink,
  type Fetch,
  type Notice,
  Secret,
  type Static,
  Type,
} from "systole/sdk";
import { ACCESS_PARAMETERS, cleartextSettings, deliveryResult, requestOptions, targetUrl } from "./shared/http.ts";
import { fillTemplate, Template } from "./shared/template.ts";

const parameters = Type.Object({
  url: Type.Optional(
    Type.String({
      description: "Target URL; by default the value of the recipient",
      pattern: "^https?://",
    }),
  ),
  body: Type.Optional(Template),
  secret: Type.Optional(Secret("The value of {{secret}} in the body, such as a routing key")),
  key: Type.Optional(
    Secret("Key of the signature, HMAC-SHA256 of the body, in the header x-systole-signature: sha256=HEX"),
  ),
  ...ACCESS_PARAMETERS,
});

type Parameters = Static<typeof parameters>;

function bodyOf(message: Alert | Notice, { body, secret }: Parameters): string {
  if (body === undefined) return JSON.stringify(message);
  if (secret === undefined && body.includes("{{secret"))
    throw new AgentError("not-configured", "The body has {{secret}}: set the instance attribute secret.");
  return fillTemplate(body, message, secret);
}

async function post(message: Alert | Notice, params: Parameters, fetch: Fetch) {
  const url = targetUrl(params.url, message.recipient);
  const body = bodyOf(message, params);
  const signature = params.key === undefined ? undefined : createHmac("sha256", params.key).update(body).digest("hex");
  const headers = {
    "content-type": "application/json",
    // The same in every retry.
    "x-systole-delivery": message.deliveryId,
    ...(signature === undefined ? {} : { "x-systole-signature": `sha256=${signature}` }),
  };
  return deliveryResult(await fetch(url, { ...requestOptions(params, headers), method: "POST", body }));
}

export default defineAlertSink({
  name: "webhook",
  summary: "Posts each alert as JSON to a web server",
  parameters,
  // The key is never sent.
  unsafe: cleartextSettings("token", "secret"),
  permissions: { net: ["{url}", "{recipient}"] },
  timeouts: { deliver: "10s", notify: "10s" },
  deliver: (alert, { params, fetch }) => post(alert, params, fetch),
  notify: (notice, { params, fetch }) => post(notice, params, fetch),
});
