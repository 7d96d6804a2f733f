// Makes sure that each successful migrate_to (the "departure") is followed by its migrate_from (the "arrival"), even if
// the transition was aborted in between.
//
// By then the service runs on the target, with the parameters that it had on the source. Only the migrate_from of the
// same plan gives the target a start record and a history with these parameters. A later plan would use the new
// parameters of a changed resource, and would have none for a deleted one.

import { operationKey } from "../../../model/cib/operation-key.ts";
import type { Operation } from "../../operation.ts";
import { type ControllerContext, executorNamed } from "../effects.ts";
import { sendOperation } from "../remote/write-ahead.ts";
import { operationOf } from "./operations.ts";
import { inheritedOperation, type PendingOperation, type PendingOperations } from "./pending-operations.ts";
import type { TransitionRun } from "./run.ts";

const DEPARTURE = "migrate_to";
const ARRIVAL = "migrate_from";

interface Arrival {
  readonly operation: Operation;
  readonly transition: number;
}

export class Arrivals {
  /** By resource: the arrivals whose migrate_to is running. */
  readonly #planned = new Map<string, Operation>();
  /** By resource: the arrivals whose migrate_to has succeeded. */
  readonly #due = new Map<string, Arrival>();

  /** Call for each operation that is dispatched. */
  begins({ action, resource: { id } }: Operation, run: TransitionRun, runId: string): void {
    if (action === ARRIVAL) this.#due.delete(id);
    if (action !== DEPARTURE) return;

    const synapse = run.graph.synapses.find(
      ({ action }) => action.operation === ARRIVAL && action.primitive?.id === id,
    );
    const arrival = synapse && operationOf(synapse.action, run.number, runId);
    if (arrival !== undefined) this.#planned.set(id, arrival);
  }

  ended({ operation, transition }: PendingOperation, failed: boolean): void {
    if (operation.action !== DEPARTURE) return;

    const { id } = operation.resource;
    if (!failed) this.#due.set(id, { operation: this.#planned.get(id) ?? arrivalAfter(operation), transition });
    this.#planned.delete(id);
  }

  /**
   * Sends the arrivals that the current transition will not. Without quorum or the target, the next plan stops the
   * resource.
   */
  send(current: number | undefined, pending: PendingOperations, context: ControllerContext): void {
    for (const [resource, { operation, transition }] of this.#due) {
      if (transition === current) continue;
      this.#due.delete(resource);

      const node = executorNamed(context, operation.meta["migrate_target"]);
      const incarnation = node && context.incarnationOf(node.id);
      if (node === undefined || incarnation === undefined || !context.runsServices) continue;

      sendOperation(inheritedOperation(operation, node.id, incarnation, context.nowMs), pending, context);
      const text = `${resource} completes its migration to ${node.name}`;
      context.reportOperation({ code: ARRIVAL, text, severity: "info", node: node.name, resource });
    }
  }

  clear(): void {
    this.#planned.clear();
    this.#due.clear();
  }
}

/**
 * Derives the arrival from the departure, with the same timeout and parameters, if another coordinator made the plan.
 */
function arrivalAfter(departure: Operation): Operation {
  const { on_node: _source, on_node_uuid: _sourceId, ...meta } = departure.meta;
  return {
    ...departure,
    action: ARRIVAL,
    operationKey: operationKey(departure.resource.id, ARRIVAL, 0),
    meta: { ...meta, name: ARRIVAL, on_node: meta["migrate_target"] ?? "" },
  };
}
