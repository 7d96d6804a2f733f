// Messages between the main thread and the planner thread.

import type { Plan } from "../../services/messages.ts";
import type { Disturbance, Placement } from "../../services/scheduler/mod.ts";
import type { Synapse } from "../../services/transition.ts";

export type ToPlanner =
  /** Steps of copy.ts, as JSON. Has no reply. */
  | { readonly type: "copy"; readonly steps: string }
  /** Applies to the CIB that was copied last. */
  | { readonly type: "plan" | "explain" | "place"; readonly nowEpochSeconds: number }
  /** Requests the next piece of the last plan. */
  | { readonly type: "more" };

export type FromPlanner =
  /** A piece of a plan. */
  | { readonly type: "synapses"; readonly synapses: readonly Synapse[] }
  /** The plan, with the last of its synapses. */
  | { readonly type: "plan"; readonly plan: Plan }
  | { readonly type: "placements"; readonly placements: readonly Placement[] }
  | { readonly type: "reasons"; readonly reasons: readonly Disturbance[] };
