import { defineFenceDevice, Type } from "systole/sdk";

export default defineFenceDevice({
  name: "outlets",
  summary: "A power strip with a command-line tool",
  strict: true,
  parameters: Type.Object({ address: Type.String({ description: "Address of the power strip" }) }),
  permissions: { run: ["outletctl {address} * *"] },
  settleTime: "2s",

  async power(target, { params, run }) {
    const state = (await run("outletctl", [params.address, "status", target])).stdout.trim();
    return state === "on" || state === "off" ? state : "unknown";
  },
  async setPower(target, want, { params, run }) {
    await run("outletctl", [params.address, want, target]);
  },
});
