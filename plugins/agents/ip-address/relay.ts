// Relays connection requests to the next holder of an IPv4 address, with nftables. Until the next holder announces
// itself, clients send their requests to this node, and TCP repeats a lost request only after whole seconds.
//
// A copy of each SYN is sent to the address itself. It waits in the kernel's queue for the unresolved neighbour, which
// the next holder's announcement releases. This node neither answers nor drops anything.

import { type Ctx, reasonOf } from "./manifest.ts";

/** By then, most neighbours have noticed that this node no longer answers ARP requests for the address. */
const RELAY_SECONDS = 10;
/** Bounds the copies in a routing loop or a SYN flood. */
const MAX_PER_SECOND = 1_000;
/** A longer delay of the move would cost more than the relay saves. */
const TIMEOUT_MS = 1_000;

const TABLE = "ip systole_relay";
const RULE = [
  "ip daddr . iifname @departed",
  "tcp flags & (syn | ack) == syn",
  "meta pkttype host",
  "fib daddr type != local",
  "ip ttl > 1",
  `limit rate ${MAX_PER_SECOND}/second burst ${MAX_PER_SECOND} packets`,
  "dup to ip daddr device iif",
].join(" ");

/**
 * The rules, as one transaction. The element is added, deleted and added again: only a deletion renews its timeout, and
 * a deletion fails unless the element exists.
 */
function ruleset(local: string, device: string): string {
  return [
    `add table ${TABLE}`,
    `add set ${TABLE} departed { type ipv4_addr . ifname; timeout ${RELAY_SECONDS}s; }`,
    `add chain ${TABLE} requests { type filter hook prerouting priority 100; }`,
    `flush chain ${TABLE} requests`,
    `add rule ${TABLE} requests ${RULE}`,
    ...["add", "delete", "add"].map((verb) => `${verb} element ${TABLE} departed { ${local} . "${device}" }`),
    "",
  ].join("\n");
}

/** Takes effect when the address stops receiving. A failure is only logged: a failed stop fences the node. */
export async function startRelay({ log, params, remainingMs, run }: Ctx, local: string): Promise<void> {
  const timeoutMs = Math.ceil(Math.min(TIMEOUT_MS, remainingMs() / 10));
  try {
    await run("nft", ["-f", "-"], { input: ruleset(local, params.device), timeoutMs });
  } catch (error) {
    log.warn(`New connections to ${local} are not relayed, so clients wait longer: ${reasonOf(error)}`);
  }
}
