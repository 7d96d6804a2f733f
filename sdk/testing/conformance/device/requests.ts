// Scenarios for the requests of a fence driver: forced power-off, logout after errors, and timeouts.

import type { Ended } from "../caller.ts";
import { channelOf, type Deed, isQuestion, methodOf, requestOf, spellDeed } from "../capability-call.ts";
import { Broken, NotChecked } from "../finding.ts";
import type { CallOptions } from "../harness.ts";
import type { FateOf } from "../recorded-context.ts";
import { checkTimeout, timeoutMsOf } from "../timeouts.ts";
import type { DeviceBench, DeviceRule, Scenario } from "./harness.ts";

/** Known graceful shutdown requests of Redfish, libvirt, Proxmox, IPMI, VirtualBox and vSphere. */
const POLITE =
  /GracefulShutdown|PushPowerButton|^\S*(virsh|qm|pct) (.* )?shutdown( |$)|\/status\/shutdown|power soft|acpipowerbutton|ShutdownGuest|guest\/power\?action=shutdown/;
const FORCED = /force/i;

function isLogout(deed: Deed): boolean {
  if (channelOf(deed) !== "http") return false;
  const url = String(deed.args[0]);
  return /log-?(out|off)/i.test(url) || (methodOf(deed) === "DELETE" && /session/i.test(url));
}

function isLogin(deed: Deed): boolean {
  return channelOf(deed) === "http" && !isLogout(deed) && /log-?(in|on)|session/i.test(String(deed.args[0]));
}

const CALLS = {
  power: (device, options?: CallOptions) => device.callPower(device.victim, options),
  setPower: (device, options?: CallOptions) => device.callSetPower(device.victim, "off", options),
} satisfies Record<string, (device: DeviceBench, options?: CallOptions) => Promise<Ended>>;

const NAMES = ["power", "setPower"] as const;

export const REQUEST_SCENARIOS = {
  async "cuts-the-power"(enter) {
    const usual = (await enter().set("off")).call.deeds;
    const polite = usual.find((deed) => POLITE.test(requestOf(deed)) && !FORCED.test(requestOf(deed)));
    if (polite?.reply === undefined) return;
    const { reply } = polite;
    const device = enter();
    // The body of a streamed request is unknown before it is sent, so the position is matched too.
    const fate: FateOf = (at, deed) =>
      at === usual.indexOf(polite) || requestOf(deed) === requestOf(polite) ? { reply } : undefined;
    const timeoutMs = timeoutMsOf(device.spec.timeouts?.setPower);
    const { call } = await CALLS.setPower(device, { fate, timeoutMs, isTrial: true });
    if ((await device.truthOf(device.victim)) === "off") return;
    const known = [...usual, ...(await CALLS.power(enter())).call.deeds].map(requestOf);
    const fallback = call.deeds.find(
      (deed, at) => at > usual.indexOf(polite) && isQuestion(deed) && !known.includes(requestOf(deed)),
    );
    if (fallback !== undefined)
      throw new NotChecked(
        `\`setPower\` fell back on \`${spellDeed(fallback)}\`. Let that switch the machine off in the world.`,
      );
    const seen = `the machine stayed on when its operating system ignored \`${spellDeed(polite)}\``;
    throw new Broken("cuts-the-power", seen, { trace: polite.trace, work: device.spec.setPower });
  },

  async "logs-out"(enter) {
    for (const name of NAMES) {
      const usual = (await CALLS[name](enter())).call.deeds;
      const [login, logout] = [usual.findIndex(isLogin), usual.findIndex(isLogout)];
      for (const [position, deed] of usual.entries()) {
        if (login < 0 || position <= login || position >= logout || channelOf(deed) !== "http" || isLogin(deed))
          continue;
        const device = enter();
        const fate: FateOf = (at) => (at === position ? { reply: { code: 500, text: "Internal error" } } : undefined);
        if ((await CALLS[name](device, { fate, isTrial: true })).call.deeds.some(isLogout)) continue;
        const seen = `\`${name}\` left its session open when \`${spellDeed(deed)}\` answered with status 500`;
        throw new Broken("logs-out", seen, { trace: deed.trace, work: device.spec[name] });
      }
    }
  },

  async "ends-in-time"(enter) {
    const device = enter();
    for (const name of NAMES)
      await checkTimeout(name, device.spec[name], device.spec.timeouts?.[name], (timed) => CALLS[name](device, timed));
  },
} satisfies Partial<Record<DeviceRule, Scenario>>;
