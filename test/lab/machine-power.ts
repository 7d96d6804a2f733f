// The fence device of the power switch (power.ts). It writes a request into the switch's directory, and reads the
// state.

import { AgentError, defineFenceDevice, Type } from "systole/sdk";

export default defineFenceDevice({
  name: "machine-power",
  summary: "Switches a machine of the lab",
  parameters: Type.Object({ folder: Type.String({ description: "Folder of the power switch" }) }),
  permissions: { read: ["{folder}/*.power"], write: ["{folder}/*.wish"] },
  timeouts: { power: "5s", setPower: "10s" },
  async power(target, { fs, params }) {
    const text = await fs.readText(`${params.folder}/${target}.power`);
    return text === "on" || text === "off" ? text : "unknown";
  },
  async setPower(target, want, { fs, node, params }) {
    if ((await fs.readText(`${params.folder}/${target}.power`)) === undefined)
      throw new AgentError("generic", "The power switch does not answer.");
    await fs.writeText(`${params.folder}/${target}.wish`, `${want} ${node}`);
  },
});
