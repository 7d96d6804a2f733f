// Example alert sink: posts each alert as a line of text to a chat room. Replace the request with that of your service.

import { AgentError, defineAlertSink, Secret, Type } from "systole/sdk";

export default defineAlertSink({
  name: "example-alert",
  summary: "Posts alerts to a chat room",
  strict: true,
  parameters: Type.Object({
    url: Type.String({
      description: "Address of the room, such as https://chat.example.net/rooms/operators",
      pattern: "^https?://",
    }),
    // Redacted in all logs, status output and errors.
    token: Secret("Token of the chat's user"),
  }),
  // ctx has only the capabilities that are declared here. Placeholders refer to parameters.
  permissions: { net: ["{url}"] },
  timeouts: { deliver: "10s" },

  // Resolve on delivery. A rejection is retried for a while, and later alerts wait behind it.
  // An alert may therefore arrive twice, with the same alert.deliveryId.
  async deliver(alert, { fetch, params }) {
    const urgent = (alert.kind === "node" && alert.state === "lost") || (alert.kind === "fencing" && !alert.ok);
    const { status } = await fetch(params.url, {
      method: "POST",
      headers: { authorization: `Bearer ${params.token}`, "idempotency-key": alert.deliveryId },
      body: `${urgent ? "URGENT " : ""}${alert.timestamp} ${alert.text}`,
    });
    if (status >= 300) throw new AgentError("generic", `The chat answered ${status}.`);
  },
});
