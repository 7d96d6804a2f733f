// The deliberate differences (docs/reference/pacemaker-differences.md). Most rewrite Pacemaker's calls into exactly what Systole does
// instead, and so excuse nothing else.

import { isDeepStrictEqual } from "node:util";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { formatCall, variablesOf } from "./facts.ts";
import { withLostNotifications, withoutAbandonedDemotions } from "./races.ts";
import type { Call, Observation, Recording } from "./recording.ts";
import type { Sequence } from "./sequence.ts";

/**
 * Sees the calls of a recording in order. Returns the same object if Systole does the same, and undefined if it makes
 * no such call.
 */
type Rewriter = (call: Call) => Call | undefined;

const instanceOf = ({ resource, node }: Call): string => `${resource} ${node}`;

const coordinatorIn = (step: Observation | undefined) => step && `n${parseXml(step.cib).attributes["dc-uuid"]}`;

function withVariables(call: Call, changes: Call["variables"]): Call {
  const variables = { ...call.variables, ...changes };
  return isDeepStrictEqual(variables, call.variables) ? call : { ...call, variables };
}

/** The variable names the version of the scheduler's output. */
function featureSet(): Rewriter {
  return (call) =>
    call.variables["OCF_RESKEY_crm_feature_set"] === "3.16.1"
      ? withVariables(call, { OCF_RESKEY_crm_feature_set: "3.16.2" })
      : call;
}

/** Pacemaker repeats a pre-notification if it plans again before the action has begun. */
function repeatedPreNotification(): Rewriter {
  const announced = new Map<string, Call>();
  return (call) => {
    if (call.action === "monitor" || call.action === "probe") return call;
    if (call.action !== "notify") {
      for (const [instance, { resource }] of announced) if (resource === call.resource) announced.delete(instance);
      return call;
    }
    const last = announced.get(instanceOf(call));
    announced.set(instanceOf(call), call);
    const isPre = call.variables["OCF_RESKEY_CRM_meta_notify_type"] === "pre";
    return isPre && last !== undefined && isDeepStrictEqual(variablesOf(last), variablesOf(call)) ? undefined : call;
  };
}

/**
 * After a change, Pacemaker passes the new parameters to a demotion and a notification, and sometimes to the stop.
 * Systole passes those of the start.
 */
function parametersAsStarted(): Rewriter {
  const started = new Map<string, Call["variables"]>();
  return (call) => {
    const { OCF_RESKEY_fixed = "", OCF_RESKEY_tunable = "" } = call.variables;
    const instance = instanceOf(call);
    if (["start", "migrate_from", "reload-agent"].includes(call.action))
      started.set(instance, { OCF_RESKEY_fixed, OCF_RESKEY_tunable });
    const parameters = ["demote", "stop", "notify"].includes(call.action) ? started.get(instance) : undefined;
    if (call.action === "stop") started.delete(instance);
    return withVariables(call, parameters ?? {});
  };
}

const KNOWN: Readonly<Record<string, () => Rewriter>> = {
  "feature set": featureSet,
  "parameters as started": parametersAsStarted,
  "repeated pre-notification": repeatedPreNotification,
};

/** An observation of Pacemaker, as Systole is expected to repeat it. */
export interface Expectation extends Observation {
  /** The known differences that it has. */
  readonly classes: readonly string[];
}

/**
 * While it probes again, Pacemaker may restart what depends on the resource. Systole waits for the probes, and then has
 * nothing to do.
 */
function isNeedlessRecovery({ calls, instances }: Observation, before: Observation | undefined): boolean {
  const isQuery = ({ action }: Call) => action === "probe" || action === "monitor";
  const isHealthy = calls.every(({ code }) => [0, 7, 8].includes(code));
  return isHealthy && !calls.every(isQuery) && isDeepStrictEqual(instances, before?.instances);
}

/** The same, if the cleanup then moves the resource: a stop and a start come before the stop of the move. */
function withoutRestartsBeforeMoves(calls: readonly Call[]): readonly Call[] {
  const needless = [...new Set(calls.map(instanceOf))].flatMap((instance) => {
    const own = calls.filter((call) => instanceOf(call) === instance && call.action !== "monitor");
    return own.map(formatCall).join(" ") === "stop start stop" ? own.slice(0, 2) : [];
  });
  return calls.filter((call) => !needless.includes(call));
}

export function expectationsOf({ observations }: Recording, { steps }: Sequence): Expectation[] {
  const rewriters = Object.entries(KNOWN).map(([name, make]) => ({ name, rewrite: make() }));
  return observations.map((observation, index) => {
    let { calls } = observation;
    const classes: string[] = [];
    for (const { name, rewrite } of rewriters) {
      const rewritten = calls.map(rewrite);
      if (rewritten.some((call, at) => call !== calls[at])) classes.push(name);
      calls = rewritten.filter((call) => call !== undefined);
    }
    const step = steps[index - 1];
    const isCleanup = step?.type === "pcs" && ["cleanup", "refresh"].includes(step.args[1] ?? "");
    if (isCleanup && isNeedlessRecovery(observation, observations[index - 1])) {
      calls = calls.filter(({ action }) => action === "probe");
      classes.push("no restart during a cleanup");
    } else if (isCleanup && withoutRestartsBeforeMoves(calls).length < calls.length) {
      calls = withoutRestartsBeforeMoves(calls);
      classes.push("no restart during a cleanup");
    }
    if (withoutAbandonedDemotions(calls).length < calls.length) {
      calls = withoutAbandonedDemotions(calls);
      classes.push("restart abandoned for a reload");
    }
    const completed = withLostNotifications(calls, coordinatorIn(observations[index - 1]));
    if (completed.length > calls.length) classes.push("notifications lost with the coordinator");
    return { ...observation, calls: completed, classes };
  });
}

/**
 * The class that excuses a difference in `fact`, for the two that no rewriting can express. `before` is Systole's
 * previous step.
 */
export function excuseFor(fact: string, { calls }: Observation, before: Observation | undefined): string | undefined {
  const isAboutNotifications = /^(notifications|order) of |^variable \S+ in (pre|post)-|^variable \S+_notify_/.test(
    fact,
  );
  const fences = calls.filter(({ resource }) => resource === "fence");
  // A coordinator that has to be fenced does not live to record that. Its successor repeats the fence, and the
  // notifications that go with it.
  const coordinator = coordinatorIn(before);
  const isRepeated = fences.length === 2 && fences.every(({ node }) => node === coordinator);
  if (isRepeated && (fact === "calls of fence" || isAboutNotifications)) return "repeated fence of the coordinator";
  // If the stop after a demotion fails, Pacemaker takes the instance for promoted again, and announces its demotion
  // once more.
  const failed = calls.find(({ action, code }) => action === "stop" && code !== 0);
  const isDemoted = failed && calls.some((call) => call.action === "demote" && instanceOf(call) === instanceOf(failed));
  if (isDemoted && isAboutNotifications && fact.includes(` of ${failed.resource} on `))
    return "demotion announced once";
  return undefined;
}
