// Trial of a new plugin version on the other members, before the cluster commits to it. Each member runs it beside the
// current version and compares what both report about its resources.

import type { NodeId } from "../../kernel/membership/view.ts";
import { errorText } from "../../os/errors.ts";
import type { TrialRequest } from "../../protocol/peer/bundle.ts";
import { MAX_RPC_TEXT, RPC_METHODS, type RpcResult } from "../../protocol/peer/rpc.ts";
import type { PeerRpc } from "./peer-rpc.ts";

/** Concurrent trials for peers; each is a process. */
export const MAX_TRIALS = 4;

export interface PeerTrial {
  readonly id: NodeId;
  /** `silent`: no response in time. */
  readonly state: "proven" | "refused" | "silent";
  /** The node's observation, or why it could not run the trial. Follows the node's name. */
  readonly text: string;
}

type RunTrial = (trial: TrialRequest) => Promise<RpcResult<"proof">>;

/** Limits the concurrent trials. If `run` rejects, the version is refused with the error's text. */
export function trialRunner(run: RunTrial): RunTrial {
  let running = 0;
  return async (trial) => {
    if (running >= MAX_TRIALS)
      return { good: false, text: `it is testing ${MAX_TRIALS} other new versions. Try again when they are done.` };
    running += 1;
    const { good, text } = await run(trial).catch((error: unknown) => ({ good: false, text: errorText(error) }));
    running -= 1;
    return { good, text: text.slice(0, MAX_RPC_TEXT) };
  };
}

/** Runs the trial on all peers. Never rejects. */
export function collectTrials(rpc: PeerRpc, trial: TrialRequest): Promise<PeerTrial[]> {
  const call = async (id: NodeId): Promise<PeerTrial> => {
    const result = await rpc.call(id, "proof", trial, trial.shadowMs);
    if (result !== undefined) return { id, state: result.good ? "proven" : "refused", text: result.text };
    const seconds = Math.round((trial.shadowMs + RPC_METHODS.proof.timeoutMs) / 1_000);
    const text = `it did not report within ${seconds} s whether it can run the new version; it is busy or offline.`;
    return { id, state: "silent", text };
  };
  return Promise.all(rpc.peers.map(call));
}
