import { AgentError, defineAlertSink, Type } from "systole/sdk";

export default defineAlertSink({
  name: "pager",
  summary: "Posts the text of each alert",
  strict: true,
  parameters: Type.Object({ url: Type.String({ description: "Where to post" }) }),
  permissions: { net: ["{url}"] },

  async deliver(alert, { fetch, params }) {
    const { status } = await fetch(params.url, { method: "POST", body: alert.text });
    if (status >= 300) throw new AgentError("generic", `The pager answered ${status}.`);
  },
});
