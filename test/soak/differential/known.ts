// The deliberate differences (docs/pacemaker.md). Each rewrites Pacemaker's calls into exactly what Systole does instead, so none can excuse anything else.

import { isDeepStrictEqual } from "node:util";
import { variablesOf } from "./facts.ts";
import type { Call, Observation, Recording } from "./recording.ts";

/** Sees the calls of a recording in order. Returns the same object if Systole does the same, and undefined if it makes no such call. */
type Rewriter = (call: Call) => Call | undefined;

const instanceOf = ({ resource, node }: Call): string => `${resource} ${node}`;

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

/** After a change, Pacemaker passes the old parameters only to the stop. Systole passes them to every action on the running service. */
function parametersAsStarted(): Rewriter {
  const started = new Map<string, Call["variables"]>();
  return (call) => {
    const { OCF_RESKEY_fixed = "", OCF_RESKEY_tunable = "" } = call.variables;
    const instance = instanceOf(call);
    if (["start", "migrate_from", "reload-agent"].includes(call.action))
      started.set(instance, { OCF_RESKEY_fixed, OCF_RESKEY_tunable });
    if (call.action === "stop") started.delete(instance);
    const keeps = ["promote", "demote", "notify", "migrate_to"].includes(call.action);
    return keeps ? withVariables(call, started.get(instance) ?? {}) : call;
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

export function expectationsOf({ observations }: Recording): Expectation[] {
  const rewriters = Object.entries(KNOWN).map(([name, make]) => ({ name, rewrite: make() }));
  return observations.map((observation) => {
    let { calls } = observation;
    const classes: string[] = [];
    for (const { name, rewrite } of rewriters) {
      const rewritten = calls.map(rewrite);
      if (rewritten.some((call, at) => call !== calls[at])) classes.push(name);
      calls = rewritten.filter((call) => call !== undefined);
    }
    return { ...observation, calls, classes };
  });
}
