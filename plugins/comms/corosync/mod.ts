// Transport over the local corosync daemon, which provides messaging and membership. The Systole nodes form a closed
// process group (CPG).

import { defineTransport, Type } from "systole/sdk";
import { Link } from "./link.ts";

export default defineTransport({
  name: "corosync",
  summary: "Messaging, membership and quorum through the corosync daemon of each node",
  parameters: Type.Object({
    group: Type.String({
      default: "cluster",
      minLength: 1,
      maxLength: 64,
      description: "Name of the process group; unique per cluster on the same daemons",
    }),
  }),
  permissions: { corosync: true },
  provides: { maxBytes: 60_000, ordered: true, views: true },

  async open(sink, ctx) {
    const link = new Link(sink, ctx);
    await link.join();
    ctx.signal.addEventListener("abort", () => void link.close(), { once: true });
    return link;
  },
});
