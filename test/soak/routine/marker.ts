// The installed plugin of the stack: its service is a file. It uses only what the SDK of the latest release has.

import { defineResourceAgent, Type } from "systole/sdk";

export default defineResourceAgent({
  name: "marker",
  summary: "Keeps a marker file in place",
  parameters: Type.Object({ file: Type.String({ pattern: "^/" }) }),
  permissions: { read: ["{file}"], write: ["{file}"] },
  async monitor({ fs, params }) {
    return (await fs.readText(params.file)) === undefined ? "stopped" : "running";
  },
  async start({ fs, params }) {
    await fs.writeText(params.file, "here");
  },
  async stop({ fs, params }) {
    await fs.remove(params.file);
  },
});
