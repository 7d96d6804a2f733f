// Hands each message from another node's services, or from this node's, to the component that it is for.

import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { Report } from "./controller/planning/background-plan.ts";
import { OperationLists } from "./controller/transition/operation-lists.ts";
import type { FenceReaction } from "./fence-reaction.ts";
import type { ServiceMessage } from "./messages.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import type { NodeRequests } from "./node-requests.ts";
import type { RemoteCalls } from "./remote-calls.ts";
import type { Router } from "./router.ts";
import type { Cause } from "./transition.ts";

export interface ServiceMessagesDeps {
  /** Ends this node if it has survived its own fence. */
  readonly survivor: FenceReaction;
  readonly remoteCalls: RemoteCalls;
  readonly requests: NodeRequests;
  onFailing(from: NodeId, cause: Cause): void;
}

export class ServiceMessages {
  readonly #config: NodeMachineConfig;
  readonly #router: Router;
  readonly #deps: ServiceMessagesDeps;
  readonly #operationLists = new OperationLists();

  constructor(config: NodeMachineConfig, router: Router, deps: ServiceMessagesDeps) {
    this.#config = config;
    this.#router = router;
    this.#deps = deps;
  }

  receive(from: NodeId, incarnation: Incarnation, message: ServiceMessage): void {
    const fromCoordinator = from === this.#router.kernel.standing?.coordinator;

    switch (message.type) {
      case "device-call":
        if (fromCoordinator) this.#deps.remoteCalls.begin(from, incarnation, message.call);
        break;
      case "device-abort":
        this.#deps.remoteCalls.abort(from, incarnation, message.id, message.why);
        break;
      case "node-failing":
        this.#deps.onFailing(from, message.cause);
        this.#router.post({ part: "fencer", input: { ...message, node: from, incarnation } });
        break;
      case "fence-records":
        if (fromCoordinator || this.#router.kernel.standing?.coordinator === this.#config.self)
          this.#router.post({ part: "fencer", input: message });
        break;
      case "fences-under-way":
        if (fromCoordinator) this.#router.post({ part: "fencer", input: { ...message, from } });
        break;
      case "device-outcome":
        this.#router.post({
          part: "fencer",
          input: { type: "plugin-outcome", kind: "fence-device", id: message.id, outcome: message.outcome, by: from },
        });
        break;
      case "fence-survived":
        if (fromCoordinator && message.incarnation === this.#config.incarnation)
          this.#deps.survivor.onSurvived(message.device);
        break;
      case "node-files":
        this.#router.post({ part: "roster", input: { ...message, from } });
        break;
      case "problem-entries":
        this.#router.post({ part: "alerts", input: message });
        break;
      case "reset":
        this.#router.post({ part: "watchdogs", input: { type: "doom", incarnation: message.incarnation } });
        break;
      case "lease-withhold":
      case "lease-withheld":
        this.#router.post({ part: "watchdogs", input: { ...message, from } });
        break;
      case "attribute":
        this.#router.post({ part: "attributes", input: { ...message, type: "set", from } });
        break;
      case "attribute-receipt":
        this.#router.post({ part: "attributes", input: message });
        break;
      case "request":
        this.#deps.requests.coordinate(from, message.request);
        break;
      case "request-answer":
        this.#deps.requests.respond(this.#config.self, message.requestId, message.outcome);
        break;
      default:
        // Orders from a former coordinator are stale. A node that is ending after its fence obeys no orders.
        this.#aboutOperations(from, message, fromCoordinator && !this.#deps.survivor.isEnding);
    }
  }

  /** Handles orders for an executor, which are dropped unless `obeys`, and reports for the coordinator. */
  #aboutOperations(from: NodeId, message: ServiceMessage, obeys: boolean): void {
    switch (message.type) {
      case "operation":
      case "operation-cancel":
      case "operation-noted":
      case "history-clear":
        if (obeys) this.#router.post({ part: "executor", input: message });
        break;
      case "remote-order":
        if (obeys) this.#router.post({ part: "connections", input: message });
        break;
      case "operation-result":
        // A member reports only its own results. A result of a remote node (a name, not an id) may come from any
        // member, because its epoch identifies the owner.
        if (message.result.node === from || typeof message.result.node === "string") this.#report(from, message);
        break;
      case "operations-under-way": {
        const list = this.#operationLists.add(from, message);
        if (list !== undefined) this.#report(from, { ...list, node: from });
        break;
      }
      case "remote-attached":
      case "remote-superseded":
      case "remote-silent":
      case "remote-moved":
      case "remote-lost":
      case "remote-rebooted":
      case "remote-answers":
        this.#report(from, { ...message, from });
        break;
    }
  }

  /** Sends a report to the controller by way of the attributes, so that it cannot overtake its node's updates. */
  #report(from: NodeId, report: Report): void {
    this.#router.post({ part: "attributes", input: { type: "report", from, report } });
  }
}
