// Forwards client requests to the coordinator, dispatches them there, and answers each exactly once.

import type { ErrorCode } from "../kernel/error-codes.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { SECRET_REQUEST } from "../model/records/cluster-secrets.ts";
import { type AttributeRequest, AttributeRequests } from "./attributes/requests.ts";
import { validateAttributeRequest } from "./attributes/validate.ts";
import type { RouterDeps } from "./component-inputs.ts";
import { refuseMaintenanceChange } from "./controller/maintenance/attribute-guard.ts";
import type { CoordinatorRequest, RequestOutcome } from "./messages.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import type { Router } from "./router.ts";

export const MAX_PENDING_REQUESTS = 1024;

type RequestRouter = Pick<Router, "kernel" | "post">;

export class NodeRequests {
  readonly #config: Pick<NodeMachineConfig, "self" | "nodes">;
  readonly #router: RequestRouter;
  readonly #deps: Pick<RouterDeps, "emit" | "send">;
  /** Local requests that the coordinator has not answered. */
  readonly #pending = new Set<string>();
  readonly #attributes: AttributeRequests;
  #lastCoordinator: NodeId | undefined;

  constructor(
    config: Pick<NodeMachineConfig, "self" | "nodes">,
    router: RequestRouter,
    deps: Pick<RouterDeps, "emit" | "send">,
  ) {
    this.#config = config;
    this.#router = router;
    this.#deps = deps;
    this.#attributes = new AttributeRequests({
      send: deps.send,
      respond: (requestId, outcome) => deps.emit({ type: "request-answer", requestId, outcome }),
    });
  }

  submit(request: CoordinatorRequest, nowMs: number): void {
    const { standing } = this.#router.kernel;
    const refuse = (code: ErrorCode, reason: string) =>
      this.#deps.emit({
        type: "request-answer",
        requestId: request.id,
        outcome: { outcome: "refused", code, reason },
      });
    const invalid = request.request === "roster" ? undefined : validateAttributeRequest(request);
    if (invalid !== undefined) refuse("bad-value", invalid);
    else if (standing?.established !== true) {
      refuse("no-coordinator", "The cluster has not formed a view yet. Try again in a moment.");
    } else if (this.#pending.size + this.#attributes.size >= MAX_PENDING_REQUESTS) {
      refuse("busy", `${MAX_PENDING_REQUESTS} requests are already pending. Try again later.`);
    } else if (request.request === "attribute") {
      const owner = this.#config.nodes.find(({ name }) => name === request.node)?.id;
      this.#attributes.submit(request, owner, standing, nowMs);
    } else {
      this.#pending.add(request.id);
      this.#deps.send(standing.coordinator, { type: "request", request });
    }
  }

  /** Handles a request on the coordinator, or on the node whose attribute it sets. */
  coordinate(from: NodeId, request: CoordinatorRequest): void {
    if (request.request === "roster") {
      this.#router.post({ part: "roster", input: { type: "request", from, request } });
      return;
    }
    if (request.request === "attribute") {
      this.#setAttribute(from, request);
      return;
    }
    // A cleanup restores the trust in a fence device that has reported a wrong power state. The automatic cleanup after
    // the arrival of a secret does not.
    if (request.request === "cleanup" && !request.id.startsWith(SECRET_REQUEST))
      this.#router.post({ part: "fencer", input: { type: "trust", ...given({ device: request.resource }) } });
    this.#router.post({ part: "controller", input: { type: "request", from, request } });
  }

  #setAttribute(from: NodeId, request: AttributeRequest): void {
    const { node, name, value, dampeningMs } = request;
    const target = this.#config.nodes.find((member) => member.name === node);
    const { cib, standing } = this.#router.kernel;
    const isMaintenance = target !== undefined && name === "maintenance";
    const refusal = isMaintenance ? refuseMaintenanceChange(cib, target, value, standing?.primary === true) : undefined;
    if (refusal !== undefined) {
      this.respond(from, request.id, refusal);
      return;
    }

    this.#router.post({ part: "attributes", input: { type: "request", from, request } });
    // The attribute's node normally handles the request itself. If the request was sent before that node joined, tell
    // the node now, because it may hold an older update of the same attribute.
    const owner = standing?.view.members.find(({ id }) => id === target?.id)?.id;
    if (owner !== undefined && owner !== this.#config.self && standing?.coordinator === this.#config.self)
      this.#deps.send(owner, { type: "attribute", node, name, value, dampeningMs });
  }

  respond(to: NodeId, requestId: string, outcome: RequestOutcome): void {
    if (to !== this.#config.self) this.#deps.send(to, { type: "request-answer", requestId, outcome });
    else if (this.#pending.delete(requestId)) this.#deps.emit({ type: "request-answer", requestId, outcome });
    else this.#attributes.answer(requestId, outcome);
  }

  deadlineMs(): number | undefined {
    return this.#attributes.deadlineMs();
  }

  tick(nowMs: number): void {
    this.#attributes.tick(nowMs);
  }

  /**
   * Fails the pending requests if the coordinator has changed, because the new one does not know them. Requests for
   * attributes are sent again instead.
   */
  quorumChanged(standing: QuorumState): void {
    const { coordinator } = standing;
    if (standing.established) this.#attributes.viewEstablished(standing);
    if (this.#lastCoordinator !== undefined && this.#lastCoordinator !== coordinator) {
      const reason =
        'The coordinator changed before it answered, so this may be done or still under way. Check "systole status" before you retry.';
      for (const requestId of this.#pending)
        this.respond(this.#config.self, requestId, { outcome: "refused", code: "coordinator-changed", reason });
    }
    this.#lastCoordinator = coordinator;
  }
}
