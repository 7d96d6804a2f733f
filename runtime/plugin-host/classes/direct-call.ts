// Runs one action of an installed agent or system service outside the node, and keeps its output for the operator.

import { isAgentError } from "../../../sdk/errors.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { withDeadline } from "../../os/deadline.ts";
import { runCommand } from "../../os/programs/run.ts";
import type { AgentCall } from "../../services/calls.ts";
import { exitStatusOf } from "../../services/executor/ocf.ts";
import { resolveSecrets } from "../catalogue/secret-references.ts";
import { agentEnvironment } from "./agent-environment.ts";
import { OcfAgents } from "./installed-ocf-agents.ts";
import { ocfScripts } from "./ocf-scripts.ts";
import type { AgentClass, ScriptResult } from "./script-agents.ts";
import { SYSTEM_PATHS } from "./service-common.ts";
import { systemServices } from "./system-services.ts";

export interface DirectOptions {
  /** The directories of OCF agents. */
  readonly directories: readonly string[];
  /** The node's control socket, for the tools that the agent calls. */
  readonly socket: string;
  readonly environment: Readonly<Record<string, string>>;
  /** An OCF action that replaces the verb. */
  readonly action?: string | undefined;
}

export interface DirectResult extends ScriptResult {
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs the call. `written` has its references to secrets unresolved. A timeout or an AgentError becomes an exit code.
 */
export async function callDirectly(written: AgentCall, options: DirectOptions): Promise<DirectResult> {
  const shared = agentEnvironment("resource", options);
  const ocf = ocfScripts(new OcfAgents(options.directories, shared), shared);
  const classes = new Map<string, AgentClass>(Object.entries({ ocf, ...systemServices(SYSTEM_PATHS, shared) }));
  const silent = { stdout: "", stderr: "" };
  const kind = classes.get(written.resource.class);
  if (kind === undefined)
    return { code: OCF.notInstalled, reason: "This class of agents is not supported here", ...silent };

  return withDeadline(written.timeoutMs, async (signal) => {
    const run = (path: string, args: readonly string[], env = {}) =>
      runCommand(
        path,
        args,
        { env, allowFailure: true },
        { signal, childEnvironment: options.environment, isAgent: true },
      );

    try {
      const call = { ...written, parameters: (await resolveSecrets(written.parameters, written.resource.id)).given };
      const command = await kind.command(call, run, () => {});
      if ("perform" in command) return { ...(await command.perform(signal)), ...silent };

      const args = options.action === undefined ? command.args : [options.action];
      const result = await run(command.path, args, command.environment);
      const ended = { code: OCF.genericError, reason: signal.aborted ? "Timed out" : "Killed by a signal" };
      return { ...result, ...(result.code < 0 ? ended : command.interpret(result)) };
    } catch (error) {
      if (signal.aborted) return { code: OCF.genericError, reason: "Timed out", ...silent };
      if (!isAgentError(error)) throw error;
      const { rc: code } = exitStatusOf({ outcome: "error", code: error.code, reason: error.message }, false);
      return { code, reason: error.message, ...silent };
    }
  });
}
