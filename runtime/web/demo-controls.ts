// What the demo's launcher can do to its nodes.

import type { DemoAction, DemoNodeState } from "./contract.ts";

export interface DemoControls {
  nodes(): readonly DemoNodeState[];
  /** Calls `listener` after each change. Returns the function that ends it. */
  listen(listener: (nodes: readonly DemoNodeState[]) => void): () => void;
  /** @throws SystoleError `not-found` for an unknown node, `refused` if the action does not fit its state */
  perform(action: DemoAction, node: string): void;
}
