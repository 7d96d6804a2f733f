// Forwards an operator action or a veto to the executor of this node.

import { randomUUID } from "node:crypto";
import { given } from "../../kernel/objects.ts";
import type { AgentRequest, RequestOutcome } from "../../services/messages.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export { AGENT_REQUEST_FEATURE_LEVEL as LEVEL_OF_AGENT_REQUESTS } from "../../protocol/peer/agent-requests.ts";

/** `execute` never rejects. */
export function serveAgentRequests(rpc: PeerRpc, execute: (request: AgentRequest) => Promise<RequestOutcome>): void {
  rpc.serve("agent", async ({ question: { resource, call, timeoutMs } }) => {
    const meta =
      call.verb === "action"
        ? { action: call.action }
        : given({ target: call.target, preview: call.isPreview && "true" });
    return { outcome: await execute({ id: randomUUID(), resource, verb: call.verb, meta, timeoutMs }) };
  });
}
