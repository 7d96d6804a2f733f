// Requests to the agent of a resource: its description, and calls to one of its instances.

import { given } from "../kernel/objects.ts";
import { hasCode } from "../os/errors.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import type { Connection } from "./connection.ts";
import { ignoring } from "./errors.ts";
import { DESCRIBE_TIMEOUT_MS } from "./timeouts.ts";

/** How much longer than a request's timeout the client waits, so that the node can report that timeout itself. */
const RESPONSE_MARGIN_MS = 10_000;

/** The sender of requests to agents: a client's session, or a node that asks on behalf of a session. */
export interface AgentCaller {
  readonly who: string;
  call<Method extends "plugin-describe" | "agent-request">(
    method: Method,
    params: ApiParams<Method>,
    options?: Parameters<Connection["call"]>[2],
  ): Promise<ApiResult<Method>>;
}

export type AgentDescription = ApiResult<"plugin-describe">["plugins"][number];

/** Describes the plugin `ocf:systole:NAME`. Undefined if the connected node cannot load the plugin in time. */
export async function describeAgent(
  connection: Pick<AgentCaller, "call">,
  agent: string,
): Promise<AgentDescription | undefined> {
  const request = connection.call("plugin-describe", { name: agent }, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  const response = await request.catch(ignoring("not-found", "no-answer"));
  return response?.plugins.find(({ problem }) => problem === undefined);
}

/**
 * Calls the agent of one instance. If the instance's node or the connected node is too old or does not respond, the
 * result is a refusal instead of an error.
 */
export async function callAgent(
  session: AgentCaller,
  request: Omit<ApiParams<"agent-request">, "who">,
  signal?: AbortSignal,
): Promise<ApiResult<"agent-request">> {
  const limits = { timeoutMs: request.timeoutMs + RESPONSE_MARGIN_MS, ...given({ signal }) };
  try {
    return await session.call("agent-request", { ...request, who: session.who }, limits);
  } catch (error) {
    if (!hasCode(error, "no-answer")) throw error;
    return { outcome: "refused", code: "timeout", reason: error.message };
  }
}
