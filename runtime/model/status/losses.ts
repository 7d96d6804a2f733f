// Tracks when this node lost each peer. The CIB records that too late: it is not written until fencing has restored
// quorum.

import type { ClusterNode } from "../../../sdk/context.ts";

interface Event {
  readonly code: string;
  readonly node?: string;
  readonly severity: string;
  readonly epochMs: number;
}

const DEPARTURES: ReadonlySet<string> = new Set(["departed", "remote-lost", "remote-left"]);

export class NodeLosses {
  readonly #lostAtMs = new Map<string, number>();

  note({ code, node, severity, epochMs }: Event): void {
    if (!DEPARTURES.has(code) || node === undefined) return;
    // A member that leaves on purpose causes an event without a warning, and does not count as lost.
    if (severity === "warning" || code === "remote-lost") this.#lostAtMs.set(node, epochMs);
    else this.#lostAtMs.delete(node);
  }

  annotate(node: ClusterNode): ClusterNode {
    const lostAtMs = node.online ? undefined : this.#lostAtMs.get(node.name);
    return lostAtMs === undefined ? node : { ...node, lostAtMs };
  }
}
