// A status report of n1, in a cluster of two nodes with two links.

import { element } from "../../../runtime/kernel/cib/element.ts";
import type { StatusReport } from "../../../runtime/protocol/control/schema.ts";

export function reportOf(members: readonly number[], primary: boolean, more: Partial<StatusReport> = {}): StatusReport {
  const view = {
    id: { number: 26, proposer: 1 },
    members: members.map((id) => ({ id, incarnation: 1, featureLevel: 6, primaryNumber: 1, seniority: 1 })),
    departures: [],
  };
  const links = [
    { address: "192.0.2.2:7405", silenceMs: 10 },
    { address: "[2001:db8::2]:7405", silenceMs: 60_000 },
  ];
  const counts = { primaryNumber: 1, votes: members.length, expectedVotes: 2 };
  return {
    cluster: "test",
    node: { id: 1, name: "n1", incarnation: 1, pid: 1, startedEpochMs: 0, version: "0", featureLevel: 6 },
    epochMs: 100_000,
    nodes: [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 })),
    standing: {
      view,
      coordinator: 1,
      quorate: primary,
      primary,
      established: true,
      reason: "",
      missing: [],
      ...counts,
    },
    quorum: { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false },
    cib: element("cib"),
    transport: {
      name: "udp",
      links: ["192.0.2.1 port 7405", "2001:db8::1 port 7405"],
      peers: [{ id: 2, name: "n2", links, sent: 1, received: 1, dropped: {} }],
    },
    inFlight: [],
    plugins: { confinement: "sandboxed", held: "", used: [] },
    operations: [],
    fencingHistory: [],
    acceptsLoss: false,
    longestLagMs: 0,
    stateDirectory: "/var/lib/systole",
    stopping: false,
    ...more,
  };
}
