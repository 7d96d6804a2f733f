// Scenarios for the requests of a fence driver: forced power-off, logout after errors, and timeouts.

import type { CallResult } from "../caller.ts";
import {
  type CapabilityCall,
  channelOf,
  formatCall,
  hasReplyCode,
  methodOf,
  serializeRequest,
} from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import type { CallOptions } from "../harness.ts";
import type { FaultInjector } from "../recorded-context.ts";
import { checkTimeout, timeoutMsOf } from "../timeouts.ts";
import type { DeviceHarness, Scenarios } from "./harness.ts";

/** Known graceful shutdown requests of Redfish, libvirt, Proxmox, IPMI, VirtualBox and vSphere. */
const GRACEFUL =
  /GracefulShutdown|PushPowerButton|^\S*(virsh|qm|pct) (.* )?shutdown( |$)|\/status\/shutdown|power soft|acpipowerbutton|ShutdownGuest|guest\/power\?action=shutdown/;
/** Their forced counterparts, which no operating system can ignore. */
const HARD_OFF =
  /ForceOff|^\S*(virsh (.* )?destroy|(qm|pct) (.* )?stop)( |$)|\/status\/stop|power off|controlvm .* poweroff|power\?action=stop/;
const FORCED = /force/i;

function isLogout(request: CapabilityCall): boolean {
  if (channelOf(request) !== "http") return false;
  const url = String(request.args[0]);
  return /log-?(out|off)/i.test(url) || (methodOf(request) === "DELETE" && /session/i.test(url));
}

function isLogin(request: CapabilityCall): boolean {
  return channelOf(request) === "http" && !isLogout(request) && /log-?(in|on)|session/i.test(String(request.args[0]));
}

const CALLS = {
  power: (device, options?: CallOptions) => device.callPower(device.victim, options),
  setPower: (device, options?: CallOptions) => device.callSetPower(device.victim, "off", options),
} satisfies Record<string, (device: DeviceHarness, options?: CallOptions) => Promise<CallResult>>;

const NAMES = ["power", "setPower"] as const;

export const REQUEST_SCENARIOS = {
  /**
   * If `setPower` sends a graceful shutdown, the device acknowledges that and does nothing, as for a hung machine. The
   * machine must go off all the same.
   */
  async "cuts-the-power"(enter) {
    const usual = (await enter().set("off")).call.requests;
    const graceful = usual.find(
      (request) => GRACEFUL.test(serializeRequest(request)) && !FORCED.test(serializeRequest(request)),
    );
    if (usual.some((request) => HARD_OFF.test(serializeRequest(request)))) recordEvidence();
    if (graceful?.reply === undefined) return;

    const { reply } = graceful;
    const device = enter();
    // The body of a streamed request is unknown before it is sent, so the position is matched too.
    const fault: FaultInjector = (at, request) =>
      at === usual.indexOf(graceful) || serializeRequest(request) === serializeRequest(graceful)
        ? { reply }
        : undefined;
    const timeoutMs = timeoutMsOf(device.spec.timeouts?.setPower);
    const { call } = await CALLS.setPower(device, { fault, timeoutMs, isTrial: true });
    if (await device.reaches("off")) return;
    const known = [...usual, ...(await CALLS.power(enter())).call.requests].map(serializeRequest);
    const fallback = call.requests.find(
      (request, at) =>
        at > usual.indexOf(graceful) && hasReplyCode(request) && !known.includes(serializeRequest(request)),
    );
    if (fallback !== undefined)
      throw new NotChecked(
        `\`setPower\` fell back on \`${formatCall(fallback)}\`. Let that switch the machine off in the world.`,
      );
    const seen = `the machine stayed on when its operating system ignored \`${formatCall(graceful)}\``;
    throw violation(seen, graceful.trace, device.spec.setPower);
  },

  async "logs-out"(enter) {
    for (const name of NAMES) {
      const usual = (await CALLS[name](enter())).call.requests;
      const login = usual.findIndex(isLogin);
      const logout = usual.findIndex(isLogout);
      for (const [position, request] of usual.entries()) {
        // Fail only the HTTP requests between the login and the logout.
        if (login < 0 || position <= login || position >= logout || channelOf(request) !== "http" || isLogin(request))
          continue;
        const device = enter();
        const fault: FaultInjector = (at) =>
          at === position ? { reply: { code: 500, text: "Internal error" } } : undefined;
        if ((await CALLS[name](device, { fault, isTrial: true })).call.requests.some(isLogout)) continue;
        const seen = `\`${name}\` left its session open when \`${formatCall(request)}\` answered with status 500`;
        throw violation(seen, request.trace, device.spec[name]);
      }
    }
  },

  async "ends-in-time"(enter) {
    const device = enter();
    for (const name of NAMES)
      await checkTimeout(name, device.spec[name], device.spec.timeouts?.[name], (timed) => CALLS[name](device, timed));
  },
} satisfies Scenarios;
