// Requests to remote nodes. Each goes through the node's owner, the member that holds its connection.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import type { TrialRequest } from "../../protocol/peer/bundle.ts";
import { ownerOf } from "../../services/remote/node-state.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export interface OwnerDirectory {
  readonly cib: Element;
  readonly rpc: Pick<PeerRpc, "call" | "members">;
}

export interface RemoteRoute {
  /** As configured. */
  readonly name: string;
  /** Undefined while no member of the view owns the node. */
  readonly owner: NodeId | undefined;
}

type RemoteTrial = NonNullable<ApiResult<"plugin-prove">["nodes"]>[number];

function routeTo({ cib, rpc }: OwnerDirectory, name: string): RemoteRoute {
  const member = ownerOf(cib, name)?.member;
  return { name, owner: rpc.members.find((id) => id === member) };
}

/** Undefined if no remote node has this name, in any case. */
export function findRemoteRoute(host: OwnerDirectory, node: string): RemoteRoute | undefined {
  const name = [...remoteNodes(host.cib).keys()].find((one) => one.toLowerCase() === node.toLowerCase());
  return name === undefined ? undefined : routeTo(host, name);
}

/** Undefined if the node is not a remote one. */
export async function collectRemoteOutput(
  host: OwnerDirectory,
  { node, ...query }: ApiParams<"resource-output">,
): Promise<ApiResult<"resource-output"> | undefined> {
  const route = findRemoteRoute(host, node);
  if (route === undefined) return undefined;
  if (route.owner === undefined) return { state: "absent", outputs: [] };

  const result = await host.rpc.call(route.owner, "remoteOutput", { node: route.name, query }, query.waitMs);
  return result?.outputs === undefined
    ? { state: "silent", outputs: [] }
    : { state: "answered", outputs: result.outputs };
}

/**
 * Has all remote nodes test a new version of a resource agent (plugin-trial.ts). They run no other kind of plugin.
 * Never rejects.
 */
export function collectRemoteTrials(host: OwnerDirectory, trial: TrialRequest): Promise<RemoteTrial[]> {
  const call = async (node: string): Promise<RemoteTrial> => {
    const { owner } = routeTo(host, node);
    const result =
      owner === undefined ? {} : await host.rpc.call(owner, "remoteProof", { node, trial }, trial.shadowMs);
    if (result === undefined)
      return { node, state: "silent", text: "the member that owns it has not answered in time." };

    const { proof } = result;
    if (proof !== undefined) return { node, state: proof.good ? "proven" : "refused", text: proof.text };
    const text = "it is not connected now. When it is, it tests the new version before it uses it.";
    return { node, state: "absent", text };
  };
  return Promise.all(trial.kind === "resource-agent" ? [...remoteNodes(host.cib).keys()].map(call) : []);
}
