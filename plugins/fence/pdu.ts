// Fence device for rack PDUs over SNMP. pcmk_host_map maps each node to its outlet, or to a comma-separated list for
// several power supplies.

import {
  AgentError,
  Duration,
  defineFenceDevice,
  type Power,
  powerOfAll,
  readOffTwice,
  Secret,
  type Static,
  Type,
} from "systole/sdk";
import type { Access } from "./pdu/access.ts";
import { connect, type Deps } from "./pdu/outlets.ts";
import { CIPHERS, HASHES } from "./pdu/security.ts";
import { meterParameters, requireNoLoad } from "./shared/meter.ts";

const DEFAULT_PORT = 161;

const parameters = Type.Object({
  address: Type.String({ description: "IP address or host name of the power switch" }),
  port: Type.Integer({ description: "UDP port for SNMP", default: DEFAULT_PORT, minimum: 1, maximum: 65_535 }),
  username: Type.Optional(
    Type.String({ description: "User for SNMP version 3, the only version with authentication and encryption" }),
  ),
  password: Type.Optional(Secret("Password of that user, for authentication")),
  privacyPassword: Type.Optional(Secret("Password of that user, for encryption")),
  authProtocol: Type.Enum([...HASHES], { description: "Authentication protocol of that user", default: "sha1" }),
  privacyProtocol: Type.Enum([...CIPHERS], { description: "Encryption protocol of that user", default: "aes" }),
  securityLevel: Type.Optional(
    Type.Enum(["authNoPriv", "noAuthNoPriv"], {
      description: "Accepts a user without privacyPassword (authNoPriv), or without any password (noAuthNoPriv)",
    }),
  ),
  community: Type.Optional(Secret("Without a user: the write community of version 1 or 2c")),
  version: Type.Enum(["1", "2c"], {
    description: "Version of SNMP for a community; required in a new device",
    default: "1",
  }),
  answerTimeout: Duration("Timeout of the first attempt; each retry waits longer", { defaultMs: 1_000 }),
  ...meterParameters,
});

type Settings = Static<typeof parameters>;

function accessOf({ address, port, answerTimeout: timeoutMs, ...login }: Settings): Access {
  const { username: name, password, privacyPassword, authProtocol: hash, privacyProtocol: cipher } = login;
  const { community, version } = login;
  if ((name === undefined) === (community === undefined))
    throw new AgentError("not-configured", "Set either username and password (SNMP version 3), or community.");
  if (privacyPassword !== undefined && password === undefined)
    throw new AgentError("not-configured", "privacyPassword needs password as well.");
  const as =
    name === undefined ? { version, community: community ?? "" } : { name, password, hash, privacyPassword, cipher };
  return { address, port, timeoutMs, as };
}

function outletsOf(target: string): string[] {
  const outlets = target.split(",").map((outlet) => outlet.trim());
  if (outlets.includes(""))
    throw new AgentError(
      "not-configured",
      `"${target}" names no outlet. Write for example pcmk_host_map="n1:1;n2:2,3".`,
    );
  return outlets;
}

async function readPower(target: string, ctx: Deps & { readonly params: Settings }): Promise<Power> {
  const outlets = await connect(ctx, accessOf(ctx.params));
  const powers: Power[] = [];
  for (const outlet of outletsOf(target)) powers.push(await outlets.power(outlet));
  const power = powerOfAll(powers);
  if (power !== "off") return power;

  for (const outlet of outletsOf(target))
    await requireNoLoad(ctx, `Outlet ${outlet} of ${ctx.params.address}`, () => outlets.watts(outlet));
  return "off";
}

export default defineFenceDevice({
  name: "pdu",
  summary: "Switches the outlets of rack PDUs (APC, Eaton, Raritan and others), by SNMP",
  parameters,
  unsafe: [
    {
      when: { username: true, password: false },
      unless: { securityLevel: "noAuthNoPriv" },
      reason:
        "Without a password, anyone on the network can switch the outlets. Set password and privacyPassword, or accept the risk with securityLevel=noAuthNoPriv.",
    },
    {
      when: { username: true, password: true, privacyPassword: false },
      unless: { securityLevel: "authNoPriv" },
      reason:
        "Without privacyPassword, requests are not encrypted. Set it, or accept the risk with securityLevel=authNoPriv.",
    },
    {
      when: { community: true, version: false },
      reason:
        "Anyone on the network can read a community, and switch the outlets with it. Use username, password and privacyPassword, or accept the risk with version=1 or version=2c.",
    },
  ],
  permissions: { net: ["{address}:{port}/udp", "0.0.0.0:0/udp", "[::]:0/udp"] },
  timeouts: { power: "20s", setPower: "20s", check: "20s" },
  traits: { switchTime: "4s", failsWith: "nothing" },
  settleTime: "2s",
  minOffTime: "5s",
  /** The outlet lookup is repeated too, because it can also be corrupted. */
  power: async (target, ctx) => await readOffTwice(async () => await readPower(target, ctx)),
  async setPower(target, want, ctx) {
    const outlets = await connect(ctx, accessOf(ctx.params));
    for (const outlet of outletsOf(target)) await outlets.switch(outlet, want);
  },
  async list(ctx) {
    const outlets = await connect(ctx, accessOf(ctx.params));
    return (await outlets.list()).map(({ number, name }) => ({ target: number, ...(name === "" ? {} : { name }) }));
  },
  async check(ctx) {
    await connect(ctx, accessOf(ctx.params));
  },
});
