// Counts dropped messages, with throttled logging: the 1st, 10th, 100th, ... per reason and address.

import type { Unreadable } from "./codec.ts";
import type { Refusal } from "./digests.ts";

export type Drop = "foreign" | "incomplete" | "not-a-node" | Refusal | Unreadable;

const REASONS: Readonly<Record<Drop, string>> = {
  foreign: "are not Heartbeat messages. Stop the sender, or use another port in ha.cf",
  "unknown-key": "are signed with a key number that is not in authkeys here. Copy authkeys to all nodes",
  "wrong-key":
    "are signed with another key than this node has. Copy authkeys to all nodes, then restart the nodes where it was wrong",
  malformed: "are malformed, though their signature is valid",
  incomplete: "lack a sender, type, time or number, though their signature is valid",
  bz2: 'are compressed with bz2, which this node cannot read. Write "compression zlib" into ha.cf on all nodes',
  "too-much":
    "are compressed and too many to read them all. Their retransmission is requested; if this lasts, find the program that sends them",
  "not-a-node":
    'come from a node that is not in "nodes" of Systole\'s configuration. Add it there, or stop Systole on it',
};

/** Senders beyond this are counted together. */
const MAX_SENDERS = 64;

export function shouldLog(count: number): boolean {
  return Number.isInteger(Math.log10(count));
}

/** The returned counter gives a log line when one is due. */
export function createDrops(): (drop: Drop, address: string) => string | undefined {
  const counts = new Map<string, number>();
  return (drop, address) => {
    const ofSender = `${drop} ${address}`;
    const isKnown = counts.has(ofSender) || counts.size < MAX_SENDERS;
    const key = isKnown ? ofSender : drop;
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    if (!shouldLog(count)) return undefined;
    return `Messages from ${isKnown ? address : "many addresses"} are dropped (${count} so far): they ${REASONS[drop]}.`;
  };
}
