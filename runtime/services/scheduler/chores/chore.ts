// Chores: the operations that change no role. They are probes, monitors, notifications, and the upkeep of the history.

import type { Verb } from "../compile/cluster.ts";
import type { Operation } from "../define/definitions.ts";
import type { Instance, Node } from "../observe/state.ts";

interface OnInstance {
  readonly instance: Instance;
  readonly node: Node;
}

/**
 * Why a recurring operation is cancelled: it is for another role, its resource or node is in maintenance, or it is no
 * longer configured.
 */
export type CancelReason = "role" | "maintenance" | "removed";

export type Chore =
  | (OnInstance & { readonly kind: "probe" })
  /** Begins a recurring operation. */
  | (OnInstance & { readonly kind: "monitor"; readonly operation: Operation })
  /** Ends a recurring operation. `before` is the role change that must wait for it. */
  | (OnInstance & {
      readonly kind: "cancel";
      readonly name: string;
      readonly intervalMs: number;
      readonly why: CancelReason;
      readonly before?: Verb | undefined;
    })
  /** Tells the instance of a change in its pool. */
  | (OnInstance & {
      readonly kind: "notify";
      readonly phase: "pre" | "post";
      readonly verb: Verb;
      readonly followsFence: boolean;
    })
  /** release-lock deletes the history that holds a shutdown lock that has ended. Its node may be offline. */
  | (OnInstance & { readonly kind: "clear-failures" | "delete-history" | "release-lock" })
  /** Records a change of maintenance on remote nodes. */
  | { readonly kind: "record-maintenance"; readonly nodes: readonly Node[] };
