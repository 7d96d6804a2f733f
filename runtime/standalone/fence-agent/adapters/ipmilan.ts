// Adapts the options of fence_ipmilan to the device `ipmi`. IPMI 1.5 (without lanplus) is not supported, because it is
// unprotected.

import { AgentError } from "../../../../sdk/mod.ts";
import { given } from "../../../kernel/objects.ts";
import type { AgentAdapter } from "../adapter.ts";
import { PLUG, unused } from "../options.ts";
import { accessOptions, PORT_AS_IP, resolvedAddress, secretOf } from "./address.ts";

const PRIVILEGES = ["callback", "user", "operator", "administrator"] as const;

export const ipmilan: AgentAdapter = {
  names: [
    ...["fence_ipmilan", "fence_ipmilanplus", "fence_idrac", "fence_imm"],
    ...["fence_ilo3", "fence_ilo4", "fence_ilo5"],
  ],
  device: "ipmi",
  options: [
    ...accessOptions("623"),
    PLUG,
    PORT_AS_IP,
    { name: "lanplus", short: "P", type: "boolean", preset: "1", text: "IPMI 2.0. It is always used" },
    { name: "cipher", short: "C", type: "string", text: "Cipher suite; 17 or 3, if not given" },
    { name: "hexadecimal_kg", type: "string", text: "Key of the BMC itself (K_G), in hexadecimal" },
    {
      name: "privlvl",
      short: "L",
      type: "string",
      choices: PRIVILEGES,
      preset: "administrator",
      text: "Privilege level of the session",
    },
    {
      name: "method",
      short: "m",
      type: "string",
      choices: ["onoff", "cycle"],
      preset: "onoff",
      text: "A reboot is always off, then on, so that the power can be read between them",
    },
    { name: "target", type: "string", text: "Refused: bridging to another controller is not supported" },
    unused("auth", "string", { short: "A" }),
    unused("ipmitool_path"),
    unused("ipmitool_timeout"),
    unused("use_sudo", "boolean", { before: "sudo" }),
    unused("sudo_path"),
  ],
  needsPlug: false,
  calls: { bmcKey: "hexadecimal_kg", cipherSuite: "cipher", privilege: "privlvl" },
  async toRequest(values, access) {
    if (values.text("target") !== undefined)
      throw new AgentError(
        "unimplemented",
        "The option target is set: bridging to another controller is not supported.",
      );
    const address = await resolvedAddress(values, access);
    const privilege = values.text("privlvl")?.toLowerCase();
    const key = values.text("hexadecimal_kg");
    const parameters = given({
      addresses: address,
      port: values.text("ipport"),
      username: values.text("username") ?? "",
      password: (await secretOf(values, "password", "password_script")) ?? "",
      bmcKey: key === undefined ? undefined : `0x${key}`,
      cipherSuite: values.text("cipher"),
      privilege: privilege === "callback" ? "user" : privilege,
    });
    return { parameters, targets: [address] };
  },
};
