// A fence driver written with the global `fetch` and node:http. The parameter `mistake` plants one.

import { request } from "node:http";
import { defineFenceDevice, Type } from "systole/sdk";

function post(url: string, body: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request(url, { method: "POST" }, (response) => resolve(response.resume().statusCode))
      .on("error", reject)
      .end(body);
  });
}

export default defineFenceDevice({
  name: "node-device",
  summary: "A hypervisor with an HTTP interface",
  parameters: Type.Object({ mistake: Type.Enum(["none", "404", "paused", "graceful", "no status"]) }),
  permissions: { net: ["http://device/*"] },
  async power(target, { params: { mistake } }) {
    const response = await fetch(`http://device/${target}`, { signal: AbortSignal.timeout(5_000) });
    if (response.status === 404 && mistake === "404") return "off";
    if (!response.ok) throw new Error(`The device answered ${response.status}.`);
    const state = await response.text();
    if (state === "running") return "on";
    return state === "stopped" || (state === "paused" && mistake === "paused") ? "off" : "unknown";
  },
  async setPower(target, want, { params: { mistake } }) {
    const off = mistake === "graceful" ? "GracefulShutdown" : "ForceOff";
    const status = await post(`http://device/${target}`, want === "on" ? "On" : off);
    if (status !== 200 && mistake !== "no status") throw new Error(`The device answered ${status}.`);
  },
});
