// How commands reach the agent of a resource: what it offers, and one request to one of its instances.

import type { ApiClient } from "../client/connection.ts";
import { given } from "../kernel/objects.ts";
import { SystoleError } from "../os/errors.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import type { CliIo } from "./io.ts";
import { DESCRIBE_TIMEOUT_MS } from "./timeouts.ts";
import { whoAsks } from "./who-asks.ts";

/** The node answers shortly after the request's own timeout at the latest. */
const ANSWER_MARGIN_MS = 10_000;

export type AgentDescription = ApiResult<"plugin-describe">["plugins"][number];

/** `agent` is `ocf:systole:NAME`. Undefined if the node that answers cannot load it, or not in time. */
export async function describeAgent(client: ApiClient, agent: string): Promise<AgentDescription | undefined> {
  try {
    const { plugins } = await client.call("plugin-describe", { name: agent }, { timeoutMs: DESCRIBE_TIMEOUT_MS });
    return plugins.find(({ problem }) => problem === undefined);
  } catch (error) {
    if (error instanceof SystoleError && (error.code === "not-found" || error.code === "no-answer")) return undefined;
    throw error;
  }
}

/** It makes no difference to the outcome whether the instance's node or the one that answers is too old or silent. */
export async function askAgent(
  io: CliIo,
  client: ApiClient,
  request: Omit<ApiParams<"agent-request">, "who">,
): Promise<ApiResult<"agent-request">> {
  // Ctrl-C during a veto simply ends the command; during an action the operator is told that it may go on.
  const signal = request.call.verb === "action" ? io.interrupted() : undefined;
  const limits = { timeoutMs: request.timeoutMs + ANSWER_MARGIN_MS, ...given({ signal }) };
  try {
    return await client.call("agent-request", { ...request, who: whoAsks(io) }, limits);
  } catch (error) {
    if (!(error instanceof SystoleError) || (error.code !== "node-too-old" && error.code !== "no-answer")) throw error;
    return { outcome: "refused", code: error.code === "no-answer" ? "timeout" : error.code, reason: error.message };
  }
}
