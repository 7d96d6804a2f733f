// Derives the chores of a plan: its probes, monitors, notifications, and the upkeep of the history. Unlike a step, a
// chore that cannot run is simply omitted.

import type { Cluster } from "../compile/cluster.ts";
import type { Placement } from "../place/placement.ts";
import type { Steps } from "../steps/step.ts";
import type { Chore } from "./chore.ts";
import { notifications } from "./notifications.ts";
import { outlookOf } from "./outlook.ts";
import { probes } from "./probes.ts";
import { recurring } from "./recurring.ts";
import { upkeep } from "./upkeep.ts";

export function deriveChores(cluster: Cluster, placement: Placement, steps: Steps): Chore[] {
  const outlook = outlookOf(cluster, placement, steps);
  return upkeep(outlook).concat(probes(outlook), recurring(outlook), notifications(outlook));
}
