// Verbs and name checks that the classes `lsb` and `systemd` share.

import type { RunResult } from "../../../sdk/mod.ts";
import { serviceNameProblem } from "../../model/agent-names.ts";
import type { AgentCall, AgentVerb } from "../../services/calls.ts";
import { ResourceError } from "../plugin-error.ts";

/** Translates the verb. Throws AgentError if it is unsupported, or the service name is invalid. */
export function verbFor<Action extends string>(
  { resource, verb }: Pick<AgentCall, "resource" | "verb">,
  verbs: Partial<Record<AgentVerb, Action>>,
): Action {
  const action = verbs[verb];
  if (action === undefined) throw new ResourceError("unimplemented", resource.id, `a system service cannot "${verb}".`);
  const problem = serviceNameProblem({ class: resource.class, type: resource.type });
  if (problem !== undefined) throw new ResourceError("not-configured", resource.id, problem);
  return action;
}

/** The last line of the error output or, if there is none, of the standard output. */
export function lastLine({ stderr, stdout }: RunResult): string {
  const lines = (stderr.trim() || stdout.trim()).split("\n");
  return lines.at(-1)?.trim() ?? "";
}

export const SYSTEM_PATHS = {
  initScripts: "/etc/init.d",
  systemctl: "/usr/bin/systemctl",
  runtimeDirectory: "/run/systemd/system",
};
