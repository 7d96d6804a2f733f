// Judges the offset between the clocks of two nodes.

import type { Fault } from "../../model/status/readiness-schema.ts";

/** A smaller offset keeps logs in order and does not affect date rules. */
const CLOCK_TOLERANCE_MS = 500;

export function isSkewed(clockAheadMs: number): boolean {
  return Math.abs(clockAheadMs) > CLOCK_TOLERANCE_MS;
}

/** `reference`: the node that has measured the offset. */
export function clockFaults(node: string, clockAheadMs: number, reference: string): Fault[] {
  if (!isSkewed(clockAheadMs)) return [];
  const seconds = (Math.abs(clockAheadMs) / 1_000).toFixed(1);
  const text = `The clock of ${node} is ${seconds} s ${clockAheadMs > 0 ? "ahead of" : "behind"} that of ${reference}. Synchronize both with a time server.`;
  return [{ code: "clock-skew", node, text, command: "timedatectl set-ntp true" }];
}
