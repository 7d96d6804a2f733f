// The `ctx` of a plugin that runs in the host's own process: a transport, or an exported agent. Its files and streams
// fail as they do in the sandbox.

import { AgentError } from "../../../sdk/errors.ts";
import { PluginError } from "../plugin-error.ts";
import type { Guard } from "./cluster.ts";
import type { HostContext } from "./context.ts";
import { guardedIo, type HostIo } from "./io.ts";

export type InProcessContext = HostContext & HostIo;

/**
 * The error of a capability as a plugin gets it: the host's refusals are AgentErrors too. `plugin-excess` is a rate or
 * concurrency limit (limits.ts); any other refusal counts as a denied permission.
 */
export function forPlugin(error: unknown): unknown {
  if (!(error instanceof PluginError)) return error;
  return error.code === "plugin-excess"
    ? new AgentError("generic", error.message, { cause: error, systemCode: "EAGAIN" })
    : new AgentError("privileges", error.message, { cause: error, denied: true });
}

const withAgentErrors: Guard =
  (perform) =>
  (...args) =>
    perform(...args).catch((error: unknown) => Promise.reject(forPlugin(error)));

export function inProcessContext(context: HostContext): InProcessContext {
  const { run, fetch } = context;
  return {
    ...context,
    ...guardedIo(context.io(), withAgentErrors),
    ...(run && { run: withAgentErrors(run) }),
    ...(fetch && { fetch: withAgentErrors(fetch) }),
  };
}
