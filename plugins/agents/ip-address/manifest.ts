// The parameters and permissions of the agent, and its context.

import { type Context, Duration, isAgentError, type Static, Type } from "systole/sdk";
import { ADDRESSES_PATTERN } from "./addresses.ts";

export const parameters = Type.Object({
  address: Type.String({
    description: "IPv4 or IPv6 address, or several separated by spaces; each may have its prefix length (`/24`)",
    title: "one or more addresses, such as 192.0.2.10/24 or 2001:db8::10/64, IPv4 without leading zeros",
    pattern: ADDRESSES_PATTERN,
  }),
  prefix: Type.Optional(
    Type.Integer({
      description: "Prefix length of addresses that have none; without it that of a single host (32, 128)",
      minimum: 1,
      maximum: 128,
    }),
  ),
  device: Type.Optional(
    Type.String({
      description: "Network interface, such as eth0; by default the one whose subnet contains the address",
      title: "the name of a network interface, such as eth0",
      pattern: "^[^\\s/-][^\\s/]{0,14}$",
    }),
  ),
  source: Type.Boolean({
    description:
      "Use the first IPv4 and the first IPv6 address as the source of outgoing connections through the interface",
    default: false,
  }),
  keepConnections: Type.Optional(
    Type.Boolean({ description: "Leave the TCP connections of the address open at a stop, instead of resetting them" }),
  ),
  relayConnections: Type.Optional(
    Type.Boolean({
      description: "After a stop, relay new TCP connections of an IPv4 address to its next node; needs nftables",
    }),
  ),
  announceFor: Duration("The time over which the start spreads its first announcements", { defaultMs: 0 }),
});

export const permissions = {
  // Any interface, because without `device` the agent has to find it.
  network: ["read *", "address {address} on *", "probe {address} on *", "routes *"],
  run: ["nft -f -"],
  read: ["/run/systemd/netif/links/*"],
  attributes: ["own-address-{resource}"],
  cluster: true,
  schedule: true,
} as const;

type Parameters = Static<typeof parameters>;

/** The context as configured. */
export type Configured = Context<Parameters, typeof permissions>;
/** The context once the interface is known. */
export type Ctx = Context<Parameters & { readonly device: string }, typeof permissions>;

export function onDevice(ctx: Configured, device: string): Ctx {
  return { ...ctx, params: { ...ctx.params, device } };
}

/** The message of an expected failure. Rethrows any other error. */
export function reasonOf(error: unknown): string {
  if (!isAgentError(error)) throw error;
  return error.message;
}
