// What the main thread and the planner's thread say to one another.

import type { Plan } from "../../services/messages.ts";
import type { Disturbance } from "../../services/scheduler/explain/disturbances.ts";
import type { Placement } from "../../services/scheduler/result.ts";
import type { Synapse } from "../../services/transition.ts";

export type ToPlanner =
  /** Steps of copy.ts, as JSON. Not answered. */
  | { readonly type: "copy"; readonly steps: string }
  /** Of the CIB that was copied last. */
  | { readonly type: "plan" | "explain" | "place"; readonly nowEpochSeconds: number }
  /** The next piece of the last plan. */
  | { readonly type: "more" };

export type FromPlanner =
  /** A piece of a plan. More follows when it is asked for. */
  | { readonly type: "synapses"; readonly synapses: readonly Synapse[] }
  /** The plan, with the last of its synapses. */
  | { readonly type: "plan"; readonly plan: Plan }
  | { readonly type: "placements"; readonly placements: readonly Placement[] }
  | { readonly type: "reasons"; readonly reasons: readonly Disturbance[] };
