// The agent class `ocf`: the action is the script's only argument, and everything else is in its environment.
// Source: OCF Resource Agent API 1.1, and the environment of agents under Pacemaker 2.1.5.

import { AgentError, OCF_EXIT_CODES } from "../../../sdk/errors.ts";
import type { PreflightResult, RunResult } from "../../../sdk/mod.ts";
import { type AgentMetadata, reloadAction, restartParameters } from "../../formats/agent-metadata.ts";
import { given } from "../../kernel/objects.ts";
import { type AgentCall, type ParameterNotes, REQUESTED_RELOAD } from "../../services/calls.ts";
import { CRM_FEATURE_SET } from "../../services/executor/history.ts";
import { actionOf } from "../../services/executor/ocf.ts";
import { PLACEMENT_PREFIX } from "../../services/executor/placement-meta.ts";
import { ResourceError } from "../plugin-error.ts";
import { apiVariables, type OcfAgents, REASON_PREFIX } from "./installed-ocf-agents.ts";
import { checkPodmanImage } from "./podman-image.ts";
import type { AgentClass, ScriptCommand } from "./script-agents.ts";

/** An operation attribute that agents get without a prefix. */
const CHECK_LEVEL = "OCF_CHECK_LEVEL";

/** A meta attribute that is meant for the cluster, and that the agent does not get. */
const EXPECTED_RESULT = "op_target_rc";

const VALIDATE = "validate-all";
/**
 * At check level 10, the validation also covers the local host. Tracing is off, as it would leave a file in every
 * round.
 */
const VALIDATION_VARIABLES = { [CHECK_LEVEL]: "10", OCF_RESKEY_trace_ra: "0" };

/** The exit codes that are no failure: success, not running, and promoted. */
const NEED_NO_REASON = new Set([0, 7, 8]);

/** The class `ocf`. `sharedEnvironment` has the variables that all agents get. */
export function ocfScripts(agents: OcfAgents, sharedEnvironment: Readonly<Record<string, string>>): AgentClass {
  return {
    async command(call): Promise<ScriptCommand> {
      const { id, provider = "", type } = call.resource;
      const found = await agents.find(id, { provider, type });
      const metadata = await agents.metadata(found);
      const action = actionFor(call, metadata);
      const environment = { ...sharedEnvironment, ...apiVariables(found), ...variablesOf(call) };
      const interpret = (result: RunResult) => ({ code: result.code, reason: reasonOf(result) });
      return {
        path: found.path,
        args: [action],
        environment,
        interpret,
        ...given({ notes: metadata && notesOf(metadata) }),
      };
    },
    async preflight(call, { run, redact }) {
      const { id, provider = "", type } = call.resource;
      const found = await agents.find(id, { provider, type }).catch((error: unknown) => {
        if (error instanceof ResourceError) return error.problem;
        throw error;
      });
      if (typeof found === "string") return { notReady: found, cause: "local" };

      const metadata = await agents.metadata(found);
      if (metadata?.actions.some(({ name }) => name === VALIDATE) !== true)
        return { unknown: `The agent ${type} has no action ${VALIDATE}.`, needsStart: true };

      const variables = { ...sharedEnvironment, ...apiVariables(found), ...variablesOf({ ...call, intervalMs: 0 }) };
      const result = await run(found.path, [VALIDATE], { ...variables, ...VALIDATION_VARIABLES });
      const validation = validationResult(result.code, redact(reasonOf(result), notesOf(metadata)));
      return validation === "ready" ? await checkPodmanImage(call, run) : validation;
    },
  };
}

/**
 * The OCF action for a verb. To apply new parameters, the agent's `reload-agent` is preferred. An operator's reload is
 * always `reload`, at which the service rereads its files.
 */
function actionFor({ verb, meta, resource }: AgentCall, metadata: AgentMetadata | undefined): string {
  if (verb !== "reload") return actionOf(verb);
  if (!(REQUESTED_RELOAD in meta)) return (metadata && reloadAction(metadata)) ?? actionOf(verb);

  if (metadata?.actions.every(({ name }) => name !== "reload"))
    throw new AgentError("unimplemented", `Agent ${resource.type} has no reload.`);
  return "reload";
}

/**
 * Maps the exit code of `validate-all`. A `cause` says what the node lacks, so that the cluster can tell whether
 * another resource would supply it. "Not configured" gives none, because agents also use it for a missing file.
 * `needsStart`: nothing is doubtful, but only a start can tell more.
 */
function validationResult(code: number, reason: string): PreflightResult {
  if (code === 0) return "ready";

  const text = `${VALIDATE} ended with exit code ${code}${reason === "" ? "." : `: ${reason}`}`;
  if (code === OCF_EXIT_CODES["not-installed"]) return { notReady: text, cause: "file" };
  if (code === OCF_EXIT_CODES.unimplemented) return { unknown: text, needsStart: true };
  return Object.values(OCF_EXIT_CODES).includes(code) ? { notReady: text } : { unknown: text };
}

function notesOf(metadata: AgentMetadata): ParameterNotes {
  const secret = metadata.parameters.filter((parameter) => parameter.secret).map(({ name }) => name);
  return { secret, ...given({ restart: restartParameters(metadata) }) };
}

/**
 * The variables that describe the resource and the call. Zero bytes are replaced, because they would end a variable.
 */
function variablesOf({
  resource,
  parameters,
  meta,
  timeoutMs,
  intervalMs,
}: Omit<AgentCall, "id" | "verb">): Record<string, string> {
  const variables: Record<string, string> = {
    OCF_RESOURCE_INSTANCE: resource.id,
    OCF_RESKEY_crm_feature_set: CRM_FEATURE_SET,
    OCF_RESKEY_CRM_meta_timeout: `${Math.round(timeoutMs)}`,
  };
  for (const [name, value] of Object.entries(parameters))
    variables[name === CHECK_LEVEL ? name : `OCF_RESKEY_${name}`] = value;
  for (const [name, value] of Object.entries(meta))
    if (name !== EXPECTED_RESULT && name !== REQUESTED_RELOAD && !name.startsWith(PLACEMENT_PREFIX))
      variables[`OCF_RESKEY_CRM_meta_${name}`] = value;
  if (intervalMs > 0) variables["OCF_RESKEY_CRM_meta_interval"] = `${intervalMs}`;
  return Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, value.replaceAll("\0", "\ufffd")]));
}

/** The last exit reason, or else the last line of stderr. */
function reasonOf({ code, stderr }: RunResult): string {
  const lines = stderr.split("\n").filter((line) => line.trim() !== "");
  const given = lines.findLast((line) => line.includes(REASON_PREFIX));
  if (given !== undefined) return given.slice(given.indexOf(REASON_PREFIX) + REASON_PREFIX.length).trim();
  return NEED_NO_REASON.has(code) ? "" : (lines.at(-1) ?? "").trim();
}
