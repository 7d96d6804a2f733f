// Forwards an operator action or a veto to the executor of this node.

import { randomUUID } from "node:crypto";
import { given } from "../../kernel/objects.ts";
import type { PeerAgentRequest } from "../../protocol/peer/agent-requests.ts";
import type { AgentRequest, RequestOutcome } from "../../services/messages.ts";
import type { PeerRpc } from "./peer-rpc.ts";

/** `execute` never rejects. */
export function serveAgentRequests(rpc: PeerRpc, execute: (request: AgentRequest) => Promise<RequestOutcome>): void {
  rpc.serve("agent", async ({ question: { resource, call, timeoutMs }, remote }) => {
    return {
      outcome: await execute({ id: randomUUID(), resource, ...requestOf(call), timeoutMs, ...given({ remote }) }),
    };
  });
}

function requestOf(call: PeerAgentRequest["call"]): Pick<AgentRequest, "verb" | "meta"> {
  switch (call.verb) {
    case "action":
      return { verb: "action", meta: { action: call.action } };
    case "veto":
      return { verb: "veto", meta: given({ target: call.target, preview: call.isPreview && "true" }) };
    case "veto-stop":
      return { verb: "veto", meta: { stopping: call.nodes.join(" ") } };
  }
}
