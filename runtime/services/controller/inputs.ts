// Inputs of the controller.

import type { Element } from "../../kernel/cib/element.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, QuorumState } from "../../kernel/messages.ts";
import type { FenceRecord } from "../fencer/types.ts";
import type { AgentsWoken, CrashNotice, PlanResponse, ServiceMessage, ServiceRequest } from "../messages.ts";
import type { OperationResult } from "../operation.ts";
import type { RemoteReport } from "../remote/messages.ts";

export type ControllerInput =
  | Tick
  | PlanResponse
  | AgentsWoken
  | CrashNotice
  | { readonly type: "standing"; readonly standing: QuorumState }
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "operation-result"; readonly result: OperationResult }
  /** An operation has ended, but its result is withheld until the attributes that it has set are committed. */
  | { readonly type: "result-held"; readonly result: OperationResult }
  /** A member's report for the operation sync of a new view. */
  | (ServiceMessage & { readonly type: "operations-under-way" } & { readonly node: NodeId })
  /** A report about a remote node, from the member `from`. */
  | (RemoteReport & { readonly from: NodeId })
  /** A fence has ended. `life`: the last incarnation that the fence ended, as far as the fencer knows. */
  | { readonly type: "fence-outcome"; readonly record: FenceRecord; readonly ok: boolean; readonly life?: Incarnation }
  /** The lost target has returned, and was not fenced. */
  | { readonly type: "fence-dropped"; readonly target: string }
  /** This incarnation counted as off, but is alive. */
  | { readonly type: "still-alive"; readonly node: NodeId; readonly incarnation: Incarnation }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome }
  | { readonly type: "request"; readonly from: NodeId; readonly request: ServiceRequest }
  | { readonly type: "wall-clock"; readonly epochMs: number };

/** Inputs that invalidate a background plan. A new CIB is checked separately. */
export const INTERRUPTING: ReadonlySet<string> = new Set<ControllerInput["type"]>([
  "standing",
  "fence-outcome",
  "fence-dropped",
  "still-alive",
  "request",
]);
