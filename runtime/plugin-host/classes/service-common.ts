// What init scripts and units of systemd have in common: names, the few verbs that they know, and OCF's exit codes.
// Source of the codes: OCF Resource Agent API 1.1, "Exit status".

import { AgentError, type RunResult } from "../../../sdk/mod.ts";
import { serviceNameProblem } from "../../model/agent-names.ts";
import type { AgentCall, AgentVerb } from "../../services/calls.ts";

export const OK = 0;
export const GENERIC = 1;
export const NOT_INSTALLED = 5;
export const NOT_RUNNING = 7;

/** What the verb is called there. Throws AgentError when there is no such word, or the resource's type is no name. */
export function verbFor({ resource, verb }: AgentCall, verbs: Partial<Record<AgentVerb, string>>): string {
  const word = verbs[verb];
  if (word === undefined)
    throw new AgentError("unimplemented", `${resource.id}: a service of the system cannot "${verb}".`);
  const problem = serviceNameProblem({ class: resource.class, type: resource.type });
  if (problem !== undefined) throw new AgentError("not-configured", `${resource.id}: ${problem}`);
  return word;
}

/** The last thing that a program has said. */
export function lastOf({ stderr, stdout }: RunResult): string {
  const lines = (stderr.trim() || stdout.trim()).split("\n");
  return lines.at(-1)?.trim() ?? "";
}
