// Example fence device for an HTTP power switch: GET /plugs/NAME returns "on" or "off", and PUT sets it. Replace the
// requests with those of your device.

import { AgentError, defineFenceDevice, Secret, Type } from "systole/sdk";

interface Parameters {
  readonly url: string;
  readonly password: string;
}

function plugUrl(params: Parameters, target: string): string {
  return `${params.url}/plugs/${encodeURIComponent(target)}`;
}

function login(params: Parameters): Record<string, string> {
  return { authorization: `Bearer ${params.password}` };
}

export default defineFenceDevice({
  name: "example-device",
  summary: "Switches plugs of a power switch over HTTP",
  strict: true,
  parameters: Type.Object({
    url: Type.String({
      description: "Address of the switch, such as https://pdu.example.net",
      pattern: "^https?://[^/]+$",
    }),
    // Redacted in all logs, status output and errors.
    password: Secret("Password of the switch"),
  }),
  // ctx has only the capabilities that are declared here. Placeholders refer to parameters.
  permissions: { net: ["{url}/plugs/*"] },
  timeouts: { power: "5s", setPower: "10s" },
  // How long "off" takes to act, and the outage in which the device cannot fence: "power" for a BMC.
  traits: { switchTime: "4s", failsWith: "nothing" },
  // A power supply bridges short gaps: the node counts as fenced 2 s after its plug reads "off", and a reboot keeps it
  // off for 5 s. Omit both for a device that knows the machine's own state, such as a BMC.
  settleTime: "2s",
  minOffTime: "5s",

  // Must have no side effects. Return "unknown" when in doubt: a wrong "off" corrupts data.
  async power(target, { fetch, params }) {
    const { status, text } = await fetch(plugUrl(params, target), { headers: login(params) });
    if (status !== 200) throw new AgentError("generic", `The switch answered ${status} for plug ${target}.`);
    const power = text.trim();
    return power === "on" || power === "off" ? power : "unknown";
  },

  // No need to wait: the cluster polls `power` until it reads the requested state or the deadline passes.
  async setPower(target, want, { fetch, params }) {
    const { status } = await fetch(plugUrl(params, target), { method: "PUT", body: want, headers: login(params) });
    if (status >= 300)
      throw new AgentError("generic", `The switch answered ${status} when plug ${target} was switched ${want}.`);
  },
});
