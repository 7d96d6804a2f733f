// What puts the peer at a disadvantage in each comparison. The table and the chart show it beside the ratio.

import assert from "node:assert/strict";
import type { Comparison } from "../comparison.ts";

/** The first pattern that matches "NAME / PEER" applies. */
const HANDICAPS: readonly (readonly [RegExp, string])[] = [
  [/takeover, defaults . keepalived/, "Its default detection time is three times as long."],
  [
    /takeover, defaults . Pacemaker/,
    "Its default detection time is longer, and its fence agent pauses after each switch.",
  ],
  [/takeover, same detection . keepalived/, "None. It has an advantage: it does not fence."],
  [/takeover, same detection . Pacemaker/, "After the token timeout, Corosync also waits for consensus."],
  [/^Planned move.* keepalived/, "None. It has an advantage: it does not wait for the old node to stop."],
  [/^Planned move.* Pacemaker/, "It starts a shell agent for each step."],
  [/^Killed nginx . Pacemaker/, "It notices the kill at its next monitor, after 0 to 10 s."],
  [/^Killed nginx . keepalived/, "It notices the kill at the next run of its check script."],
  [/^Pulled service cable/, "The backup waits for its default timeout."],
  [/^Start of /, "It throttles itself under load, and three nodes share two cores."],
  [/^Memory/, "None. It has an advantage: its short-lived agents are not counted."],
  [/^(Idle CPU time|Wake-ups), active/, "It starts a shell agent for each monitor."],
  [/^(Idle CPU time|Wake-ups), standby/, "None. It has an advantage: its longer detection time needs fewer messages."],
  [/^systole status/, "It starts Python, and calls other commands."],
  [/^crm_mon/, "Its command computes the status, while ours asks the running node."],
  [/^PostgreSQL.* crash/, "Its lease lasts at least 20 s, while our fence device acts at once."],
  [/^PostgreSQL.* switchover/, "It acts in cycles of 1 s, and shares two cores with etcd."],
  [/^Plans? for /, "It is version 2.1.5. Later versions were not measured."],
  [/^Power status/, "It starts Python for each call, and the simulated device answers at once."],
  [/^Monitor of /, "It starts a shell for each call, while our agent stays in memory."],
  [/^Corosync: /, "None."],
  [/^Failover on the same Corosync/, "It starts a program for the fence and for each operation."],
];

export function handicapOf({ name, peer }: Comparison): string {
  const [, handicap] = HANDICAPS.find(([pattern]) => pattern.test(`${name} / ${peer}`)) ?? [];
  assert.ok(handicap, `Say in handicaps.ts what handicaps ${peer} in "${name}".`);
  return handicap;
}
