// Minimal example of a resource agent: its service is a marker file. Replace the functions with those of your service.

import { AgentError, checkFile, defineResourceAgent, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "example-agent",
  summary: "Keeps a marker file in place",
  strict: true,
  parameters: Type.Object({
    file: Type.String({ description: "Absolute path of the marker file", pattern: "^/" }),
    text: Type.String({ description: "Content of the marker file", default: "here" }),
  }),
  // ctx has only the capabilities that are declared here. Placeholders refer to parameters.
  permissions: { read: ["{file}"], write: ["{file}"] },
  // Suggested defaults. The operation's timeout in the CIB applies.
  timeouts: { monitor: "5s", start: "10s", stop: "10s" },

  // Must have no side effects. "stopped" means that nothing is left; a partly running service is { failed: "reason" }.
  async monitor({ fs, params }) {
    const text = await fs.readText(params.file);
    if (text === undefined) return "stopped";
    return text === params.text ? "running" : { failed: `${params.file} holds something else` };
  },

  // Optional: could `start` succeed on this node? The other nodes ask this while one runs the service. Must have no
  // side effects.
  preflight: (ctx) => checkFile(ctx, ctx.params.file.replace(/\/[^/]*$/, "") || "/"),

  // Resolve when the service works. Must also succeed if it is already running.
  async start({ fs, log, params }) {
    if (params.file.endsWith("/")) throw new AgentError("not-configured", `${params.file} is a directory, not a file.`);
    await fs.writeText(params.file, params.text);
    log.info(`${params.file} is in place.`);
  },

  // Resolve when nothing of the service is left. If this fails or times out, the node is fenced.
  async stop({ fs, params }) {
    await fs.remove(params.file);
  },
});
