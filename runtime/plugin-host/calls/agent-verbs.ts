// Maps verbs to an agent's functions, and their return values to executor outcomes. Shared by the node and
// `testCluster`.

import { actionPath } from "../../../sdk/agent-traits.ts";
import type { FailoverReport } from "../../../sdk/failover-report.ts";
import { formatMonitorResult, parseMonitorResult } from "../../../sdk/monitor-result.ts";
import { renamesOf } from "../../../sdk/parameters.ts";
import { given } from "../../kernel/objects.ts";
import { unknownReport } from "../../model/history/unknown-state.ts";
import { oneLine } from "../../model/one-line.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import type { Report } from "../../model/records/resource-report.ts";
import { withStatedCause } from "../../model/records/resource-report.ts";
import { type AgentCall, type AgentOutcome, REQUESTED_RELOAD } from "../../services/calls.ts";
import { notificationOf } from "../../services/notifications.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import { describeParameters } from "../catalogue/parameters.ts";

const MAX_DEGRADED_LENGTH = 600;
const MAX_DETAIL_LENGTH = 100;

export interface VerbResult {
  readonly outcome: AgentOutcome;
  /** What a monitor has reported besides the state, truncated and redacted. */
  readonly report?: Report;
  /** A sentence for the agent's author if the report was invalid. */
  readonly reportProblem?: string;
}

/** An agent bound to one instance. */
export interface CallableAgent {
  readonly manifest: Manifest;
  /** Calls the function at that path, with the context before the arguments. */
  invoke(path: string, args: readonly unknown[]): Promise<unknown>;
  redact(text: string): string;
}

/** The function for a verb, its arguments besides the context, and its name in an "unimplemented" message. */
function functionOf(call: AgentCall): {
  readonly path: string;
  readonly args: readonly unknown[];
  readonly what: string;
} {
  const { verb, meta } = call;
  switch (verb) {
    case "promote":
    case "demote":
      return { path: `promotion.${verb}`, args: [], what: "promoted role" };
    case "veto":
      // A veto asks the agent whether it objects to a planned change: to a stop on some nodes, or else to a promotion.
      if (meta["stopping"] !== undefined)
        return { path: "promotion.vetoStop", args: [{ nodes: meta["stopping"].split(" ") }], what: verb };
      return { path: "promotion.veto", args: [{ target: meta["target"], isPreview: "preview" in meta }], what: verb };
    case "action":
      return {
        path: actionPath(meta["action"] ?? ""),
        args: [],
        what: `action "${oneLine(meta["action"] ?? "", 80)}"`,
      };
    case "migrateTo":
      return { path: "migration.to", args: [meta["migrate_target"] ?? ""], what: "migration" };
    case "migrateFrom":
      return { path: "migration.from", args: [meta["migrate_source"] ?? ""], what: "migration" };
    case "reload":
      return { path: verb, args: [{ isRequested: REQUESTED_RELOAD in meta }], what: verb };
    case "notify":
      return { path: "notify", args: [notificationOf(call)], what: "notifications" };
    default:
      return { path: verb, args: [], what: verb };
  }
}

/** Redacts a text, and shortens it to one line. In this order, because a truncated secret would not be recognised. */
function redactedLine(agent: CallableAgent, text: string, limit?: number): string {
  return oneLine(agent.redact(text), limit);
}

function redactedFailover(agent: CallableAgent, failover: FailoverReport): FailoverReport {
  const { reason } = failover;
  return reason === undefined ? failover : { ...failover, reason: redactedLine(agent, reason, MAX_DEGRADED_LENGTH) };
}

function invalidResult(agent: CallableAgent, verb: string, response: string, wanted: string): AgentOutcome {
  const output = redactedLine(agent, response, 80);
  const reason = `The ${verb} of agent ${agent.manifest.name} returned ${output}, which is not ${wanted}; this is a bug of the agent.`;
  return { outcome: "unknown", reason };
}

/**
 * Maps a monitor's return value to an outcome. An invalid value gives `unknown`. If only the report in it is invalid,
 * the state still counts.
 */
function monitorResult(agent: CallableAgent, response: unknown): VerbResult {
  const { name, functions } = agent.manifest;
  const read = parseMonitorResult(response);
  if (read === undefined || (read.state === "promoted" && !functions.includes("promotion.promote")))
    return { outcome: invalidResult(agent, "monitor", formatMonitorResult(response), "a state") };
  if (read.state === "unknown") {
    const reason = redactedLine(agent, read.reason, MAX_DEGRADED_LENGTH);
    return { outcome: { outcome: "unknown", reason, isAnswer: true }, report: unknownReport(reason) };
  }
  if (read.state === "failed")
    return { outcome: { outcome: "state", ...read, reason: redactedLine(agent, read.reason) } };

  const outcome = { outcome: "state", state: read.state } as const;
  if (read.state === "stopped" || read.report === undefined) return { outcome };

  const { degraded, unavailable, warning, detail, figures, failover } = read.report;
  const stated = given({
    degraded: degraded && redactedLine(agent, degraded, MAX_DEGRADED_LENGTH),
    unavailable: unavailable && redactedLine(agent, unavailable, MAX_DEGRADED_LENGTH),
    warning: warning && redactedLine(agent, warning, MAX_DEGRADED_LENGTH),
    detail: detail && redactedLine(agent, detail, MAX_DETAIL_LENGTH),
    figures,
    failover: failover && redactedFailover(agent, failover),
  });
  const report = withStatedCause(stated);
  if (read.problems.length === 0) return { outcome, report };
  const reportProblem = `A part of the report of agent ${name} is ignored: ${read.problems[0]}. This is a bug of the agent.`;
  return { outcome, report, reportProblem };
}

/** A veto returns nothing to allow the change, or its reason to refuse it. */
function vetoOutcome(agent: CallableAgent, response: unknown): AgentOutcome {
  if (response === undefined || response === null) return { outcome: "done" };
  if (typeof response !== "string" || response.trim() === "")
    return invalidResult(agent, "veto", JSON.stringify(response) ?? String(response), "a reason");
  return { outcome: "error", code: "generic", reason: redactedLine(agent, response) };
}

/**
 * The reason why a resource with these CIB parameters must not have several clone instances, if any. An agent declares
 * that as `exclusive`, whose `unless` lists the parameter values that lift the rule.
 */
function cloneRefusal(
  { exclusive, parameters: schema }: Manifest,
  parameters: Readonly<Record<string, string>>,
): string | undefined {
  if (exclusive === undefined) return undefined;
  const defaults = new Map(describeParameters(schema).map((parameter) => [parameter.name, parameter.default]));
  const written = withCurrentNames(parameters, renamesOf(schema));
  const isExempt = Object.entries(exclusive.unless ?? {}).some(([name, values]) => {
    const value = written[name] ?? defaults.get(name);
    return value !== undefined && values.includes(value);
  });
  return isExempt ? undefined : exclusive.reason;
}

/** Refuses to activate an exclusive resource as one of several instances. Undefined for any other call. */
export function exclusiveRefusal(manifest: Manifest, call: AgentCall): AgentOutcome | undefined {
  const { verb, meta, parameters, resource } = call;
  if ((verb !== "start" && verb !== "migrateFrom") || !(Number(meta["clone_max"]) > 1)) return undefined;
  const why = cloneRefusal(manifest, parameters);
  if (why === undefined) return undefined;
  const reason = `${resource.id} is not started as one of ${meta["clone_max"]} instances of a clone: ${why}`;
  return { outcome: "error", code: "not-configured", reason };
}

/**
 * Performs the reload of an agent that has reloadable parameters, but no `reload` function. Such parameters mostly
 * concern the monitor, so it is tried with the new values. If it fails, the service is monitored with the previous
 * ones.
 */
async function tryNewValues(agent: CallableAgent): Promise<VerbResult> {
  const { outcome } = monitorResult(agent, await agent.invoke("monitor", []));
  if (outcome.outcome !== "state" || outcome.state !== "failed") return { outcome: { outcome: "done" } };

  const reason = `With the new parameters, its monitor fails: ${outcome.reason}`;
  return { outcome: { outcome: "error", code: "generic", reason } };
}

/**
 * Calls the agent's function for a verb, and rejects as the agent does. A missing function gives `unimplemented`,
 * except for notify, the vetoes, and a reload that only has to accept new values.
 */
export async function performVerb(agent: CallableAgent, call: AgentCall): Promise<VerbResult> {
  const { verb } = call;
  const { name, functions, reloadable } = agent.manifest;
  const { path, args, what } = functionOf(call);
  const isImplemented = functions.includes(path);
  // A reload applies changed parameters, unless the operator has requested it to make the service reread its files.
  const takesNewValues = verb === "reload" && reloadable !== undefined && !(REQUESTED_RELOAD in call.meta);
  if (takesNewValues && !isImplemented) return await tryNewValues(agent);

  // An agent without these functions has no objection. `args[0]` is the notification, if the call describes one.
  const isOptional = verb === "notify" || verb === "veto";
  if ((isOptional && !isImplemented) || (verb === "notify" && args[0] === undefined))
    return { outcome: { outcome: "done" } };
  if (!isImplemented)
    return { outcome: { outcome: "error", code: "unimplemented", reason: `Agent ${name} has no ${what}.` } };

  const response = await agent.invoke(path, args);
  if (verb === "monitor") return monitorResult(agent, response);
  if (verb === "veto") return { outcome: vetoOutcome(agent, response) };
  const hasMessage = verb === "action" || REQUESTED_RELOAD in call.meta;
  const reason = hasMessage && typeof response === "string" ? redactedLine(agent, response) : undefined;
  return { outcome: { outcome: "done", ...given({ reason }) } };
}
