// Routes the effects of a member's connections to the other components and to the coordinator.

import { sanitizeValue } from "../../kernel/cib/content.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import type { AttributesInput } from "../attributes/attributes.ts";
import type { ComponentInput, RouterDeps } from "../component-inputs.ts";
import { splitOperationList } from "../controller/transition/operation-lists.ts";
import type { ServiceMessage } from "../messages.ts";
import type { ConnectionsEffect } from "./effects.ts";

export interface RoutingDeps extends Pick<RouterDeps, "emit" | "send"> {
  readonly standing: QuorumState | undefined;
  post(item: ComponentInput): void;
  /** Delivers at once, so that no result overtakes the attributes that its agent has set. */
  setAttribute(input: AttributesInput): void;
}

export function routeConnectionsEffect(effect: ConnectionsEffect, deps: RoutingDeps): void {
  switch (effect.type) {
    case "plugin-outcome":
    case "recheck":
      deps.post({ part: "executor", input: effect });
      break;
    case "attribute": {
      const { remote, dampeningMs } = effect;
      const name = sanitizeValue(effect.name);
      const value = effect.value === null ? null : sanitizeValue(effect.value);
      deps.setAttribute({ type: "own", remote, name, value, dampeningMs });
      break;
    }
    case "report":
      sendToCoordinator(effect.report, deps);
      break;
    case "operation-result":
      deps.post({ part: "alerts", input: effect });
      sendToCoordinator(effect, deps);
      break;
    case "operations-under-way": {
      const { type, session, operations } = effect;
      const list = { type, viewNumber: deps.standing?.view.id.number ?? 0, session, operations };
      for (const message of splitOperationList(list)) sendToCoordinator(message, deps);
      break;
    }
    default:
      deps.emit(effect);
  }
}

/** Without a coordinator, the session repeats it in the next view. */
function sendToCoordinator(message: ServiceMessage, { standing, send }: RoutingDeps): void {
  if (standing?.established === true) send(standing.coordinator, message);
}
