// Fence device for management controllers (BMC, iDRAC, iLO, XCC and others), over IPMI 2.0 on the LAN.
// One device serves all nodes: pcmk_host_map maps each node to the address of its BMC.

import { AgentError, Duration, defineFenceDevice, type Power, Secret, type Static, Type, Words } from "systole/sdk";
import type { Account } from "./account.ts";
import { type Session, withSession } from "./session.ts";

/** Network functions, and their commands, by their numbers in the IPMI specification. */
const APPLICATION = 0x06;
const SYSTEM_GUID = 0x37;
const UUID_BYTES = 16;
const CHASSIS = 0x00;
const STATUS = 0x01;
const CONTROL = 0x02;
const CONTROLS = { off: 0, on: 1 } as const;
const POWER_IS_ON = 0x01;
/** Mandatory bytes after the power state. */
const REST_OF_STATUS = 2;
const DEFAULT_PORT = 623;

const parameters = Type.Object({
  addresses: Words("IP addresses or host names of the BMCs; pcmk_host_map maps the nodes to them"),
  port: Type.Integer({ description: "UDP port of the BMCs", default: DEFAULT_PORT, minimum: 1, maximum: 65_535 }),
  username: Type.String({ description: "User of the BMCs, at most 16 characters" }),
  password: Secret("Password of that user, at most 20 characters"),
  bmcKey: Type.Optional(
    Secret("Key of the BMCs themselves (K_G), where they have one; in hexadecimal with 0x before it"),
  ),
  privilege: Type.Enum(["user", "operator", "administrator"], {
    description: "Privilege level of the session; operator can switch, user can only read",
    default: "operator",
  }),
  cipherSuite: Type.Enum(["auto", "17", "3", "2", "1", "0"], {
    description: "auto selects 17 or 3. The others do not protect the connection; 0 has no authentication",
    default: "auto",
  }),
  answerTimeout: Duration("Timeout of the first attempt; each retry waits longer", { defaultMs: 1_000 }),
});

function accountFor(target: string, params: Static<typeof parameters>): Account {
  const { addresses, port, username, password, bmcKey, privilege, cipherSuite, answerTimeout } = params;
  if (!addresses.includes(target)) {
    throw new AgentError(
      "not-configured",
      `"${target}" is not one of the BMC addresses (${addresses.join(", ")}). Map each node to its BMC in pcmk_host_map, as NODE:ADDRESS.`,
    );
  }
  return { address: target, port, username, password, bmcKey, privilege, cipherSuite, timeoutMs: answerTimeout };
}

const readStatus = (session: Session): Promise<Uint8Array> =>
  session.command({ function: CHASSIS, command: STATUS, data: [] });

/** "Off" needs two identical responses: the checksum has only eight bits, and some BMCs compute it wrongly. */
async function readPower(session: Session): Promise<Power> {
  const status = await readStatus(session);
  const [state, ...rest] = status;
  if (state === undefined || rest.length < REST_OF_STATUS) return "unknown";
  if ((state & POWER_IS_ON) !== 0) return "on";
  return (await readStatus(session)).join() === status.join() ? "off" : "unknown";
}

const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export default defineFenceDevice({
  name: "ipmi",
  summary: "Switches servers through their BMC, over IPMI 2.0 (lanplus)",
  parameters,
  permissions: { net: ["{addresses}:{port}/udp", "0.0.0.0:0/udp", "[::]:0/udp"] },
  timeouts: { power: "20s", setPower: "20s", check: "20s" },
  traits: { switchTime: "4s", failsWith: "power" },
  bmcParameter: "addresses",
  power: (target, ctx) => withSession(ctx, accountFor(target, ctx.params), readPower),
  async setPower(target, want, ctx) {
    await withSession(ctx, accountFor(target, ctx.params), async (session) => {
      await session.raisePrivilege();
      try {
        await session.command({ function: CHASSIS, command: CONTROL, data: [CONTROLS[want]] });
      } catch (error) {
        // Some BMCs refuse to power off a machine that is off.
        if ((await readPower(session)) !== want) throw error;
      }
    });
  },
  identity: (target, ctx) =>
    withSession(ctx, accountFor(target, ctx.params), async (session) => {
      const id = await session.command({ function: APPLICATION, command: SYSTEM_GUID, data: [] });
      // The byte order is that of SMBIOS or of the network, depending on the vendor.
      return id.length === UUID_BYTES
        ? { uuid: [...id].map((byte) => byte.toString(16).padStart(2, "0")).join("") }
        : {};
    }),
  async check(ctx) {
    const readings = ctx.params.addresses.map((address) =>
      withSession(ctx, accountFor(address, ctx.params), readStatus),
    );
    const failures = (await Promise.allSettled(readings)).filter((reading) => reading.status === "rejected");
    ctx.signal.throwIfAborted();
    if (failures.length > 0) throw new AgentError("generic", failures.map(({ reason }) => errorText(reason)).join(" "));
  },
});
