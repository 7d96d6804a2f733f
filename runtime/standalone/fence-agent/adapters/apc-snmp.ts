// Adapts the options of fence_apc_snmp to the device `pdu`.

import { given } from "../../../kernel/objects.ts";
import type { AgentAdapter } from "../adapter.ts";
import { PLUG, unused } from "../options.ts";
import { accessOptions, resolvedAddress, secretOf } from "./address.ts";

const LEVELS = ["noAuthNoPriv", "authNoPriv", "authPriv"] as const;

export const apcSnmp: AgentAdapter = {
  names: ["fence_apc_snmp"],
  device: "pdu",
  options: [
    ...accessOptions("161"),
    { ...PLUG, required: true },
    {
      name: "snmp_version",
      short: "d",
      type: "string",
      choices: ["1", "2c", "3"],
      preset: "1",
      text: "SNMP version",
    },
    { name: "community", short: "c", type: "string", preset: "private", text: "Community of version 1 and 2c" },
    {
      name: "snmp_auth_prot",
      short: "b",
      type: "string",
      choices: ["MD5", "SHA"],
      text: "SNMPv3 authentication protocol",
    },
    { name: "snmp_sec_level", short: "E", type: "string", choices: LEVELS, text: "SNMPv3 security level" },
    { name: "snmp_priv_prot", short: "B", type: "string", choices: ["DES", "AES"], text: "SNMPv3 privacy protocol" },
    { name: "snmp_priv_passwd", short: "P", type: "string", text: "SNMPv3 privacy password" },
    { name: "snmp_priv_passwd_script", short: "R", type: "string", text: "A command that prints that password" },
    ...["snmpget_path", "snmpset_path", "snmpwalk_path"].map((name) => unused(name)),
  ],
  needsPlug: true,
  calls: {
    authProtocol: "snmp_auth_prot",
    privacyProtocol: "snmp_priv_prot",
    privacyPassword: "snmp_priv_passwd",
  },
  async toRequest(values, access) {
    const reach = { address: await resolvedAddress(values, access), port: values.text("ipport") };
    // A plug may be written SWITCH:OUTLET, as for chained devices. Only the outlet is passed on.
    const plugs = values.text("plug")?.split(values.text("plug_separator") ?? ",");
    const targets = plugs && [plugs.map((plug) => plug.replace(/^\d+:(?=\d+$)/, "")).join(",")];

    const version = values.text("snmp_version")?.toLowerCase();
    if (version !== "3")
      return { parameters: given({ ...reach, version, community: values.text("community") }), targets };

    const level = values.text("snmp_sec_level")?.toLowerCase();
    const isOpen = level === "noauthnopriv";
    // MD5 is the default of net-snmp.
    const hash = values.text("snmp_auth_prot")?.toLowerCase() ?? "md5";
    const parameters = given({
      ...reach,
      username: values.text("username"),
      password: isOpen ? undefined : await secretOf(values, "password", "password_script"),
      privacyPassword:
        isOpen || level === "authnopriv"
          ? undefined
          : await secretOf(values, "snmp_priv_passwd", "snmp_priv_passwd_script"),
      authProtocol: hash === "sha" ? "sha1" : hash,
      privacyProtocol: values.text("snmp_priv_prot")?.toLowerCase() ?? "des",
    });
    return { parameters, targets };
  },
};
