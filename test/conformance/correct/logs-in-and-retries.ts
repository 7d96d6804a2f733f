// A sink that logs in, and retries.

import { defineAlertSink, Type } from "systole/sdk";
import { ACCOUNT, request } from "./client.ts";

export default defineAlertSink({
  name: "logs-in-and-retries",
  summary: "A correct sink",
  parameters: Type.Object(ACCOUNT),
  permissions: { net: ["{api}/login", "{api}/messages"] },
  async deliver({ text }, ctx) {
    await request(ctx, "messages", { text });
  },
});
