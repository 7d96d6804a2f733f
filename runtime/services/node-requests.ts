// Forwards client requests to the coordinator, dispatches them there, and answers each exactly once.

import type { NodeId } from "../kernel/membership/view.ts";
import { given } from "../kernel/objects.ts";
import { unfitAttribute } from "./attributes/unfit.ts";
import { refusedKeeping } from "./controller/maintenance/kept-services.ts";
import type { Surroundings } from "./handover.ts";
import type { CoordinatorRequest, RequestOutcome } from "./messages.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import type { Parts } from "./parts.ts";

export const MAX_ASKED_REQUESTS = 1024;

type RequestParts = Pick<Parts, "kernel" | "attributes" | "hand">;

export class NodeRequests {
  readonly #config: Pick<NodeMachineConfig, "self" | "nodes">;
  readonly #parts: RequestParts;
  readonly #around: Pick<Surroundings, "emit" | "send">;
  /** Local requests that the coordinator has not answered. */
  readonly #asked = new Set<string>();
  #lastCoordinator: NodeId | undefined;

  constructor(
    config: Pick<NodeMachineConfig, "self" | "nodes">,
    parts: RequestParts,
    around: Pick<Surroundings, "emit" | "send">,
  ) {
    this.#config = config;
    this.#parts = parts;
    this.#around = around;
  }

  ask(request: CoordinatorRequest): void {
    const { standing } = this.#parts.kernel;
    const refuse = (code: string, reason: string) =>
      this.#around.emit({
        type: "request-answer",
        requestId: request.id,
        outcome: { outcome: "refused", code, reason },
      });
    const unfit = request.request === "roster" ? undefined : unfitAttribute(request);
    if (unfit !== undefined) refuse("bad-value", unfit);
    else if (standing?.established !== true) {
      refuse("no-coordinator", "The cluster has not formed a view yet. Ask again in a moment.");
    } else if (this.#asked.size >= MAX_ASKED_REQUESTS) {
      refuse("busy", `${MAX_ASKED_REQUESTS} requests are already pending. Try again later.`);
    } else {
      this.#asked.add(request.id);
      this.#around.send(standing.coordinator, { type: "request", request });
    }
  }

  /** Handles a request on the coordinator. */
  coordinate(from: NodeId, request: CoordinatorRequest): void {
    if (request.request === "roster") {
      this.#parts.hand({ part: "roster", input: { type: "request", from, request } });
      return;
    }
    if (request.request === "attribute") {
      this.#setAttribute(from, request);
      return;
    }
    if (request.request === "cleanup")
      this.#parts.hand({ part: "fencer", input: { type: "trust", ...given({ device: request.resource }) } });
    this.#parts.hand({ part: "controller", input: { type: "request", from, request } });
  }

  #setAttribute(from: NodeId, request: Extract<CoordinatorRequest, { request: "attribute" }>): void {
    const { node, name, value, dampeningMs } = request;
    const refusal = this.#parts.attributes.refusal(node);
    if (refusal !== undefined) {
      this.answer(from, request.id, { outcome: "refused", code: "no-such-node", reason: refusal });
      return;
    }
    const target = this.#config.nodes.find((one) => one.name === node);
    const { cib, standing } = this.#parts.kernel;
    const isKeeping = target !== undefined && name === "maintenance" && value !== null;
    const reason = isKeeping ? refusedKeeping(cib, target, standing?.primary === true) : undefined;
    if (reason !== undefined) {
      this.answer(from, request.id, { outcome: "refused", code: "no-quorum", reason });
      return;
    }
    this.#parts.hand({ part: "attributes", input: { type: "set", node, name, value, dampeningMs, byOther: true } });
    const owner = standing?.view.members.find(({ id }) => id === target?.id)?.id;
    if (owner !== undefined && owner !== this.#config.self)
      this.#around.send(owner, { type: "attribute", node, name, value, dampeningMs });
    const what = value === null ? `${name} of ${node} is removed` : `${name} of ${node} is set to ${value}`;
    const when = dampeningMs > 0 ? ` within ${dampeningMs} ms` : "";
    this.answer(from, request.id, { outcome: "done", text: `${what}${when}.` });
  }

  answer(to: NodeId, requestId: string, outcome: RequestOutcome): void {
    if (to !== this.#config.self) this.#around.send(to, { type: "request-answer", requestId, outcome });
    else if (this.#asked.delete(requestId)) this.#around.emit({ type: "request-answer", requestId, outcome });
  }

  /** A new coordinator does not know the pending requests, so they fail. */
  coordinatorIs(coordinator: NodeId): void {
    if (this.#lastCoordinator !== undefined && this.#lastCoordinator !== coordinator) {
      const reason =
        'The coordinator changed before it answered, so this may be done or still under way. Check "systole status" before you ask again.';
      for (const requestId of this.#asked)
        this.answer(this.#config.self, requestId, { outcome: "refused", code: "coordinator-changed", reason });
    }
    this.#lastCoordinator = coordinator;
  }
}
