// Gives each successful migrate_to its migrate_from, even if its transition was aborted.
//
// The service is on the target by then, as it was started on the source. Only that migrate_from gives the target the
// matching start record and history. A later plan would use the parameters of a changed resource, and none for a
// deleted one.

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
  /** By resource: those whose migrate_to is running, and those whose migrate_to has succeeded. */
  readonly #planned = new Map<string, Operation>();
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

/** The plan has ended with another coordinator, so the timeout and the parameters are those of the migrate_to. */
function arrivalAfter(departure: Operation): Operation {
  const { on_node: _source, on_node_uuid: _sourceId, ...meta } = departure.meta;
  return {
    ...departure,
    action: ARRIVAL,
    operationKey: operationKey(departure.resource.id, ARRIVAL, 0),
    meta: { ...meta, name: ARRIVAL, on_node: meta["migrate_target"] ?? "" },
  };
}
