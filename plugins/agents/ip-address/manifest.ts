// The parameters and permissions of the agent, and its context.

import { type Context, Duration, type Static, Type } from "systole/sdk";
import { ADDRESSES_PATTERN } from "./addresses.ts";
import { KERNEL_FILES } from "./fingerprint.ts";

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
  announceFor: Duration("The time over which the start spreads its first IPv4 announcements", { defaultMs: 0 }),
});

export const permissions = {
  run: [
    "ip -j -br address show",
    "ip -j -s -s address show dev *",
    "ip address replace * dev * ...",
    "ip address del * dev *",
    "ip -4 route del local * dev *",
    "ss -HKtn src *",
    "ss -Htn src *",
    "ss -HKtn src * dev *",
    "ss -Htn src * dev *",
    "ip -4 neighbour flush to * dev *",
    "nft -f -",
    "ip -4 route show dev *",
    "ip -4 route replace ...",
    "ip -6 route show dev *",
    "ip -6 route replace ...",
    "arping -U -c 1 -I * *",
    "arping -D -c 1 -I * *",
    "ip -br link show",
    "ip -6 neighbour flush to * dev *",
    "ip -6 neighbour replace * dev * use",
    "ip -6 neighbour show to * dev *",
    "sysctl -q -w net.ipv4.conf.*.promote_secondaries=1",
    "sysctl -n net.ipv6.conf.*.accept_dad",
    "sysctl -q -w net.ipv6.conf.*.ndisc_notify=1 net.ipv6.conf.*.accept_dad=0",
    "sysctl -q -w net.ipv6.conf.*.accept_dad=*",
    "ss -Hlunp",
  ],
  read: [...KERNEL_FILES, "/proc/self/stat", "/run/systemd/netif/links/*"],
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
