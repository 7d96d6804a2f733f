// Control API handlers that change the cluster. Each action is attributed to its caller and recorded as an event.

import { recordedWho } from "../client/caller.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import type { ChangeOutcome, ChangeRequest } from "../kernel/messages.ts";
import { isConfirmation } from "../model/cib/confirmation.ts";
import { changesOnlyDrbdFences } from "../model/records/drbd/fences.ts";
import type { NodeHost } from "../node/node-host.ts";
import { SystoleError } from "../os/errors.ts";
import type { ApiParams } from "../protocol/control/schema.ts";
import type { UntimedEvent } from "../services/node-events.ts";
import type { Caller } from "./access.ts";
import type { ChangeCheck } from "./change-check.ts";
import type { ApiHandlers } from "./server.ts";

type FileCheck = (change: ChangeRequest, force: boolean, caller: Caller) => Promise<ChangeOutcome | undefined>;

/** `node` is this node's name. */
export function operatorHandlers(host: NodeHost, node: string, check: ChangeCheck, checkFiles: FileCheck) {
  return {
    "cib-change": async ({ change, force }, caller) => {
      const refuseIfStopping = () => host.stopping && !isDrbdFencing(host, change) && refuseWhenStopping(host);
      refuseIfStopping();
      const refusal =
        (force ? undefined : await check.refusal(change)) ?? (await checkFiles(change, force === true, caller));
      if (refusal !== undefined) return refusal;

      // The check may have taken seconds.
      refuseIfStopping();
      const who = recordedWho(change.who, caller.user);
      const outcome = await host.change({ ...change, who });
      // A confirmation is an edit without effect, which a command sends when it has found nothing to change.
      if (outcome.outcome === "done" && !isConfirmation(change.edits))
        host.emit(operatorEvent(`${who} has changed the configuration: ${change.why}`));
      return outcome;
    },
    request: async ({ request }, { user }) => {
      const who = recordedWho(request.who, user);
      host.emit(operatorEvent(`${who} requested ${formatRequest(request)}`));
      return await host.request({ ...request, who });
    },
    "start-override": ({ who }) => {
      host.startOverride(who);
      return { accepted: true };
    },
    shutdown: ({ who }) => {
      host.emit(operatorEvent(`${who} stops ${node}`));
      // A node with nothing to stop exits at once, so send the response first.
      setImmediate(() => host.shutdown());
      return { accepted: true };
    },
  } satisfies Partial<ApiHandlers>;
}

/** @throws SystoleError `stopping` */
export function refuseWhenStopping({ stopping }: Pick<NodeHost, "stopping">): void {
  if (stopping)
    throw new SystoleError("stopping", "This node is stopping and accepts no new requests. Use another node.");
}

/**
 * Whether the change touches only the constraints of DRBD's fencing handlers. DRBD also calls those while the node
 * stops its resources, so such a change is accepted then.
 */
function isDrbdFencing({ cib }: NodeHost, { edits }: ApiParams<"cib-change">["change"]): boolean {
  const edited = applyEdits(cib, edits);
  return edited.ok && changesOnlyDrbdFences(cib, edited.cib);
}

/** The event that records an operator's action. */
export function operatorEvent(text: string): UntimedEvent {
  return { kind: "person", code: "person", text, severity: "info" };
}

function formatRequest(request: ApiParams<"request">["request"]): string {
  switch (request.request) {
    case "fence":
      return `fencing of ${request.node} (${request.action})`;
    case "fence-confirm":
      return `a manual fence confirmation of ${request.node}`;
    case "cleanup":
      return `a cleanup of ${request.resource ?? "all resources"}`;
    case "attribute":
      return `a change of the attribute ${request.name} of ${request.node}`;
  }
}
