// The props that every view of the console gets.

import type { Snapshot } from "../../web/contract.ts";
import type { Route } from "../data/route.ts";

export interface ViewProps {
  readonly route: Route;
  readonly snapshot: Snapshot;
}
