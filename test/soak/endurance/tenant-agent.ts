// The installed agent of the endurance campaign. It uses each thing that a node keeps for a resource: a daemon, its
// output, state, an attribute and a secret.

import { defineResourceAgent, Secret, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "tenant",
  summary: "Version 0",
  parameters: Type.Object({ name: Type.String(), password: Secret("A secret that the service ignores") }),
  permissions: { daemon: ["sleep infinity"], attributes: ["up-{name}"] },
  timeouts: { monitor: "20s", start: "20s", stop: "60s" },
  async monitor({ daemon }) {
    return (await daemon.adopt()).identity === undefined ? "stopped" : "running";
  },
  async start({ attributes, daemon, log, params, state }) {
    await daemon.start("sleep", ["infinity"]);
    await state.set("started", "yes");
    await attributes.set(`up-${params.name}`, "1");
    log.info(`${params.name} is up.`);
  },
  async stop({ attributes, daemon, params, state }) {
    await daemon.stop();
    await state.remove("started");
    await attributes.remove(`up-${params.name}`);
  },
});
