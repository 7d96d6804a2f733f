// Differences that are not a decision of ours: faults of Pacemaker 2.1.5, and the moment at which each manager makes a
// new plan.

import { parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { transientPairs } from "../../../runtime/services/attributes/edits.ts";
import { historyOf } from "../../../runtime/services/controller/status/history.ts";
import { formatCall } from "./facts.ts";
import type { Call, Instance, Observation } from "./recording.ts";
import { pacemakerPlanFor } from "./schedulers.ts";

const NOTIFY = "OCF_RESKEY_CRM_meta_notify_";

export interface Difference {
  readonly fact: string;
  readonly pacemaker: string | undefined;
  readonly systole: string | undefined;
}

const words = (text = ""): string[] => text.split(" ").filter((word) => word !== "");
const isSameInstance = (a: Call, b: Call): boolean => a.resource === b.resource && a.node === b.node;

function lastFailure(cib: Element, node: string, resource: string): Element["attributes"] | undefined {
  return childNamed(historyOf(cib, node.slice(1), resource), "lrm_rsc_op", `${resource}_last_failure_0`)?.attributes;
}

/** The notifications about a fenced instance, in order. Only a promoted one has the first two. */
const AFTER_FENCE = [
  { type: "pre", operation: "demote", key: "demote" },
  { type: "post", operation: "demote", key: "demoted" },
  { type: "pre", operation: "stop", key: "stop" },
  { type: "post", operation: "stop", key: "stonith" },
] as const;

/**
 * Pacemaker's coordinator dies of its own fence after the first notification. Its successor finds the node fenced, and
 * plans none of the others.
 */
export function withLostNotifications(calls: readonly Call[], coordinator: string | undefined): readonly Call[] {
  if (!calls.some(({ resource, node }) => resource === "fence" && node === coordinator)) return calls;
  const positionOf = (call: Call): number =>
    call.node !== coordinator && words(call.variables[`${NOTIFY}stop_uname`]).join() === coordinator
      ? AFTER_FENCE.findIndex(({ type, operation }) => formatCall(call) === `${type}-${operation}`)
      : -1;
  return calls.flatMap((call, at) => {
    const isLast = !calls.slice(at + 1).some((later) => isSameInstance(later, call) && positionOf(later) >= 0);
    if (positionOf(call) < 0 || !isLast) return [call];
    const lost = AFTER_FENCE.slice(positionOf(call) + 1).map(({ type, operation, key }) => {
      const names = { [`${NOTIFY}type`]: type, [`${NOTIFY}operation`]: operation };
      const keys = { [`${NOTIFY}key_type`]: type, [`${NOTIFY}key_operation`]: key };
      return { ...call, variables: { ...call.variables, ...names, ...keys } };
    });
    return [call, ...lost];
  });
}

/**
 * Systole plans again after a transition. Pacemaker is idle until the next event, even if its scheduler would then find
 * work. Returns `ours` without exactly that work, or undefined if there is none, or if Systole has not done all of it.
 */
export function withoutPostponedCalls(theirs: Observation, ours: Observation): Observation | undefined {
  const postponed = pacemakerPlanFor(theirs.cib).filter(({ action }) => action !== "monitor");
  const calls = [...ours.calls];
  for (const planned of postponed) {
    const at = calls.findLastIndex((call) => isSameInstance(call, planned) && formatCall(call) === formatCall(planned));
    if (at < 0) return undefined;
    calls.splice(at, 1);
  }
  const isPostponed = ({ resource, node }: Instance) => {
    const own = postponed.filter(
      (call) => call.resource === resource && call.node === node && call.action !== "notify",
    );
    return own.map(({ action }) => action).join() === "start";
  };
  const instances = ours.instances.filter((instance) => !isPostponed(instance));
  return postponed.length > 0 ? { ...ours, calls, instances } : undefined;
}

/**
 * A failed start in the history has no restart digest. Pacemaker then takes every parameter for reloadable, and the
 * instance misses its restart.
 */
function isMissedRestart({ fact, pacemaker, systole }: Difference, theirs: Observation, before?: Observation): boolean {
  return theirs.calls.some(({ action, resource, node }) => {
    if (action !== "reload-agent" || before === undefined) return false;
    if (lastFailure(parseXml(before.cib), node, resource)?.["operation"] !== "start") return false;
    if (fact === `calls of ${resource} on ${node}`) return pacemaker === "reload-agent" && systole === "stop start";
    return (
      fact.endsWith(` of ${resource} on ${node}`) ||
      new RegExp(`^variable \\S+_notify_.* of ${resource} on `).test(fact)
    );
  });
}

/** The demotion that directly follows a failed start of the same instance. */
function demotionOfStopped(calls: readonly Call[]): Call | undefined {
  const actions = calls.filter(({ action }) => action !== "notify");
  return actions.find((call, at) => {
    const previous = actions.slice(0, at).findLast((other) => isSameInstance(other, call));
    return call.action === "demote" && previous?.action === "start" && previous.code !== 0;
  });
}

/**
 * Pacemaker keeps the record of the promoted role's monitor after a stop. After a failed start it takes the instance
 * for promoted, and demotes it.
 */
function isStaleRole({ fact, pacemaker = "", systole }: Difference, { calls }: Observation): boolean {
  const demotion = demotionOfStopped(calls);
  if (demotion === undefined || !fact.includes(` of ${demotion.resource} on `)) return false;
  if (!fact.startsWith("variable "))
    return (
      pacemaker.replace(/(start=1|post-start) (pre-demote )?(demote )?(post-demote )?(?=pre-stop|stop)/, "$1 ") ===
      systole
    );
  const isOfDemotion = / in (pre-|post-)?demote /.test(fact) && systole === undefined;
  return isOfDemotion || /_notify_(demote|promoted|master|unpromoted|slave)_/.test(fact);
}

/**
 * In maintenance, "not running" is no failure for Pacemaker. Its cleanup deletes the fail count, but neither that
 * record nor the history.
 */
function isLeftByCleanup({ fact, pacemaker, systole }: Difference, { cib, command }: Observation): boolean {
  const [, kind, resource = "", node = ""] = /^(failure|probe) of (\S+) on (\S+)$/.exec(fact) ?? [];
  if (kind === undefined || (kind === "failure" ? systole : pacemaker) !== undefined) return false;
  if (kind === "probe" && command?.output.startsWith("Cleaned up") !== true) return false;
  const status = parseXml(cib);
  const isCounted = transientPairs(status, node.slice(1)).some(({ attributes }) =>
    attributes["name"]?.startsWith(`fail-count-${resource}#`),
  );
  const failure = lastFailure(status, node, resource);
  return !isCounted && failure?.["rc-code"] === "7" && failure["operation_key"] !== `${resource}_monitor_0`;
}

/**
 * A fence succeeds once the node is silent, so a new view and a new plan follow at once. Its lists no longer have the
 * instances of that node.
 */
function isListAfterFence({ fact, pacemaker, systole }: Difference, { calls }: Observation): boolean {
  const list = /^variable \S+_notify_(\w+)_(?:resource|uname) in (?:pre-|post-)?(?:start|promote) /.exec(fact)?.[1];
  const fenced = calls.find(({ resource }) => resource === "fence")?.node;
  if (list === undefined || fenced === undefined) return false;
  if (list === "inactive") return words(systole).length === words(pacemaker).length + 1;
  const others = words(pacemaker).filter((word) => word.split("@").at(-1) !== fenced);
  return others.join() === words(systole).join();
}

/**
 * If a promotion score arrives while a cloned group starts, the new plan announces the remaining members to those that
 * run. Pacemaker's would too.
 */
function isGroupReplanned({ fact, pacemaker, systole }: Difference, { calls }: Observation): boolean {
  const resource = / of (lock|store) on /.exec(fact)?.[1];
  const labels = calls.filter((call) => ["lock", "store"].includes(call.resource)).map(formatCall);
  const [first, last] = [labels.indexOf("start"), labels.lastIndexOf("start")];
  const between = labels.slice(first, last);
  if (resource === undefined || !between.includes("pre-start") || between.includes("post-start")) return false;
  if (!calls.some((call) => call.action === "start" && "OCF_RESKEY_scores" in call.variables)) return false;
  if (!fact.startsWith("variable "))
    return (
      words(systole)
        .filter((word) => word !== "pre-start")
        .join(" ") === pacemaker
    );
  return fact.includes(" in pre-start ") || /_notify_(start|active|inactive)_\w+ in (post-)?start /.test(fact);
}

/** Pacemaker plans a restart and announces its demotion, then plans again and only reloads. */
export function withoutAbandonedDemotions(calls: readonly Call[]): readonly Call[] {
  const does = (resource: string, action: string) =>
    calls.some((call) => call.resource === resource && call.action === action);
  const isAbandoned = (call: Call) =>
    formatCall(call) === "pre-demote" && does(call.resource, "reload-agent") && !does(call.resource, "demote");
  return calls.filter((call) => !isAbandoned(call));
}

/**
 * The class that explains a difference. `before` is Pacemaker's previous step, and `isRestartDue` is true after a
 * change of a parameter that cannot be reloaded.
 */
export function raceFor(
  difference: Difference,
  step: { theirs: Observation; ours: Observation; before: Observation | undefined; isRestartDue: boolean },
): string | undefined {
  if (step.isRestartDue && isMissedRestart(difference, step.theirs, step.before)) return "restart missed by 2.1.5";
  if (isStaleRole(difference, step.theirs)) return "demotion after a failed start";
  if (isLeftByCleanup(difference, step.theirs)) return "failure left by a cleanup";
  if (isListAfterFence(difference, step.ours)) return "new plan after a fence";
  if (isGroupReplanned(difference, step.ours)) return "new plan during the start of a group";
  return undefined;
}
