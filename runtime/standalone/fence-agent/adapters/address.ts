// The address and login options that the adapters share.

import { lookup } from "node:dns/promises";
import { AgentError } from "../../../../sdk/mod.ts";
import { runTool } from "../../../os/programs/run.ts";
import type { AgentOption, OptionValues } from "../options.ts";

export function accessOptions(port: string): readonly AgentOption[] {
  return [
    { name: "ip", before: "ipaddr", short: "a", type: "string", text: "Address or name of the device" },
    { name: "ipport", short: "u", type: "integer", preset: port, text: "Its port" },
    { name: "username", before: "login", short: "l", type: "string", text: "User of the device" },
    { name: "password", before: "passwd", short: "p", type: "string", text: "Password of that user" },
    {
      name: "password_script",
      before: "passwd_script",
      short: "S",
      type: "string",
      text: "A command that prints the password",
    },
  ];
}

/** With `port_as_ip` the plug is the address. */
export const PORT_AS_IP: AgentOption = {
  name: "port_as_ip",
  type: "boolean",
  text: "The plug is the address of the device",
};

export function addressOf(values: OptionValues): string {
  const plug = values.flag(PORT_AS_IP.name) ? values.text("plug") : undefined;
  // An IPv6 address may be in brackets, as in a URL.
  const address = (plug ?? values.text("ip"))?.replace(/^\[(.*)\]$/, "$1");
  if (address === undefined)
    throw new AgentError("not-configured", "The option ip is missing: the address of the device.");
  return address;
}

/** Resolves the address, unless network access is not allowed. */
export async function resolvedAddress(
  values: OptionValues,
  { useNetwork }: { readonly useNetwork: boolean },
): Promise<string> {
  const name = addressOf(values);
  if (!useNetwork) return name;
  try {
    return (await lookup(name)).address;
  } catch {
    throw new AgentError("generic", `The name ${name} cannot be resolved. Write the IP address of the device.`);
  }
}

/** A secret from its option, or from the output of its script option. */
export async function secretOf(values: OptionValues, name: string, script: string): Promise<string | undefined> {
  const command = values.text(script);
  if (command === undefined) return values.text(name);
  const { stdout } = await runTool(["/bin/sh", "-c", command], { timeoutMs: SCRIPT_TIMEOUT_MS });
  return stdout.trim();
}

/** A password script must leave most of the caller's default of 60 s to the fence. */
const SCRIPT_TIMEOUT_MS = 10_000;
