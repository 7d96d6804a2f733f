// State for unpacking one resource's history on one node.

import type { Cluster, HistoryOperation, Node, OnFail, Resource } from "../state/state.ts";

export interface HistoryState {
  readonly cluster: Cluster;
  readonly resource: Resource;
  readonly node: Node;
  lastFailure: HistoryOperation | undefined;
  onFail: OnFail;
}

/** A history entry with its remapped status and result. */
export interface HistoryEntry {
  readonly state: HistoryState;
  readonly operation: HistoryOperation;
  status: number;
  result: number;
}
