// Handler of `agent-request`: runs an operator action, a reload or a veto on any member. Actions, reloads and vetoed
// switchovers are recorded as events.

import { given } from "../kernel/objects.ts";
import type { NodeHost } from "../node/node-host.ts";
import type { PeerRpc } from "../node/rpc/peer-rpc.ts";
import type { RemoteRoute } from "../node/rpc/remote-nodes.ts";
import type { ApiParams } from "../protocol/control/schema.ts";
import type { PeerAgentRequest } from "../protocol/peer/agent-requests.ts";
import type { RequestOutcome } from "../services/messages.ts";
import { operatorEvent } from "./operator-actions.ts";

export interface AgentRequestDeps {
  readonly host: Pick<NodeHost, "emit"> & {
    readonly standing: { readonly view: { readonly members: readonly { readonly id: number }[] } } | undefined;
    readonly rpc: Pick<PeerRpc, "call">;
  };
  /** Finds the member that holds the connection of a remote node (its `owner`). Returns undefined for a member. */
  readonly findRemote?: (node: string) => RemoteRoute | undefined;
  readonly config: { readonly nodes: readonly { readonly id: number; readonly name: string }[] };
}

/** `who` must already be in its recorded form (`recordedWho`). */
export async function handleAgentRequest(
  deps: AgentRequestDeps,
  { node, who, ...question }: ApiParams<"agent-request">,
): Promise<RequestOutcome> {
  const { resource, call } = question;
  const record = (text: string): void => deps.host.emit({ ...operatorEvent(text), node, resource });
  if (call.verb === "action") record(`${who} requested the action "${call.action}" of ${resource} on ${node}`);
  const outcome = await forwardAgentRequest(deps, node, question);
  if (call.verb === "action") {
    const result = outcome.outcome === "done" ? `is done: ${outcome.text}` : `is not confirmed: ${outcome.reason}`;
    record(`The action "${call.action}" of ${resource} on ${node} ${result}`);
  } else if (call.verb === "reload") {
    if (outcome.outcome === "done") record(`${who} has reloaded ${resource} on ${node}`);
    else if (outcome.code !== "reload-unsupported")
      record(`The reload of ${resource} on ${node} by ${who} is not confirmed: ${outcome.reason}`);
  } else if (call.verb !== "monitor" && outcome.outcome === "refused" && outcome.code === "agent-refused") {
    const what = call.verb === "veto" ? "a switchover" : `a stop on ${call.nodes.join(", ")}`;
    record(`${resource} on ${node} vetoes ${what} requested by ${who}: ${outcome.reason}`);
  }
  return outcome;
}

export async function forwardAgentRequest(
  { host, config, findRemote }: AgentRequestDeps,
  node: string,
  question: PeerAgentRequest,
): Promise<RequestOutcome> {
  const remote = findRemote?.(node);
  const id = remote?.owner ?? config.nodes.find(({ name }) => name.toLowerCase() === node.toLowerCase())?.id;
  const member = host.standing?.view.members.find((candidate) => candidate.id === id);
  if (member === undefined) return { outcome: "refused", code: "not-member", reason: `${node} is not online.` };

  // Never retried: an action need not be idempotent.
  const result = await host.rpc.call(
    member.id,
    "agent",
    { question, ...given({ remote: remote?.name }) },
    question.timeoutMs,
  );
  return result?.outcome ?? { outcome: "refused", code: "timeout", reason: `${node} did not answer in time.` };
}
