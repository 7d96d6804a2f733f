// Compares two CIBs for planned-work.ts. It finds the trigger (the change on which the cluster will act), the failures,
// and the operations that have ended.

import { isByAgent } from "../../kernel/cib/authors.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { flatMap, memoize, NONE } from "../../kernel/objects.ts";
import { attributesReadBy } from "../../model/cib/elements.ts";
import { baseId } from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { nodeState, nodeStates, transientSets } from "../../model/cib/status-section.ts";
import { changedHistories, historiesOf, isLastOperation } from "../../model/history/entries.ts";
import { PROMOTION_SCORE } from "../../model/records/agent-written.ts";
import { CARRIER_PREFIX } from "../../model/records/carrier.ts";
import { retryAttribute } from "../../model/records/retries.ts";
import { differsOnlyInRecords } from "../../model/records/safety-state.ts";

/** Transient attributes by which an operator moves resources. */
const REQUESTS: ReadonlySet<string> = new Set(["shutdown", "standby", "maintenance"]);

export interface Trigger {
  readonly epochMs: number;
  /** An operator has caused it, or a node has returned. */
  readonly isPlanned: boolean;
  /** An attribute is gone, which also happens when the resource that sets it is stopped. */
  readonly isRemoval?: boolean;
  /** A network link is down at its first report, as when a resource is given an interface that does not exist. */
  readonly isDeadLink?: boolean;
  readonly changesResources?: boolean;
  /** The node whose attribute has changed. */
  readonly node?: string | undefined;
  /** The node's connectivity, carrier or health has become better. */
  readonly isImprovement?: boolean;
  /** A cleanup or the return of a node, which brings back what has failed. */
  readonly isRepair?: boolean;
  /** A node has joined. */
  readonly isReturn?: boolean;
  /** Completes "after ...". */
  readonly text: string;
}

interface Operation {
  readonly resource: string;
  readonly name: string;
  readonly hasStarted: boolean;
  readonly beginEpochMs: number;
  readonly endEpochMs: number;
}

export interface CibChange {
  readonly trigger: Omit<Trigger, "epochMs"> | undefined;
  /** For each failure, the primitives that it has hit. A lost node may have had none. */
  readonly failures: readonly (readonly string[])[];
  /** The last operation in each history that has changed. It may be an old one. */
  readonly operations: readonly Operation[];
}

export const NODE_RETURN = { isPlanned: true, isRepair: true, isReturn: true, text: "the return of a node" };

/** Cached, because the alerts and the availability record follow the same changes. */
const changesFrom = memoize((before: Element) => memoize((cib: Element) => compare(before, cib)));

export function readChange(before: Element, cib: Element): CibChange {
  return changesFrom(before)(cib);
}

function compare(before: Element, cib: Element): CibChange {
  const changes = flatMap(nodeStates(cib), (state) => {
    const was = nodeState(before, state.attributes["id"] ?? "");
    return was === state ? NONE : [readNodeChange(cib, was, state)];
  });

  const triggers = changes.flatMap(({ trigger }) => trigger ?? []);
  const changesResources = configSection(before, "resources") !== configSection(cib, "resources");
  const request = { isPlanned: true, changesResources, text: "a change of the configuration" };
  return {
    trigger: isRequested(before, cib)
      ? request
      : (triggers.findLast((found) => !found.isImprovement) ?? triggers.at(-1)),
    failures: changes.flatMap(({ failures }) => failures),
    operations: changes.flatMap(({ operations }) => operations),
  };
}

/**
 * True if an operator has changed the configuration, and not an agent or the cluster's own bookkeeping. The CIB names
 * only the author of its last change, so several changes at once are never attributed to an agent.
 */
function isRequested(before: Element, cib: Element): boolean {
  if (childNamed(before, "configuration") === childNamed(cib, "configuration")) return false;

  const { epoch, "update-client": who = "" } = cib.attributes;
  const isSingle = Number(epoch) === Number(before.attributes["epoch"]) + 1;
  return !(isSingle && isByAgent({ who })) && !differsOnlyInRecords(before, cib);
}

/**
 * What the change of one <node_state> means. A node that is lost unexpectedly is a failure, and one that joins is a
 * planned trigger. On a node that stays, a fail count that is set is a failure. A change of one of `REQUESTS`, or the
 * removal of a fail count by a cleanup, is a planned trigger. Otherwise a change of any attribute that can move
 * resources is an unplanned trigger.
 */
function readNodeChange(cib: Element, earlier: Element | undefined, state: Element): CibChange {
  const operations = changedHistories(earlier, state).flatMap(lastOperationOf);
  const quiet = { trigger: undefined, failures: [], operations };

  const { uname, in_ccm: isMember } = state.attributes;
  const wasMember = earlier?.attributes["in_ccm"] === "true";
  if (isMember !== "true") {
    // Only the unexpected loss of a member is a failure. It hits the resources that were started there.
    if (!wasMember || state.attributes["expected"] !== "member") return quiet;
    const starts = historiesOf(earlier)
      .flatMap(lastOperationOf)
      .filter(({ hasStarted }) => hasStarted);
    return { ...quiet, failures: [starts.map(({ resource }) => resource)] };
  }
  if (!wasMember) return { ...quiet, trigger: NODE_RETURN };
  if (childNamed(earlier, "transient_attributes") === childNamed(state, "transient_attributes")) return quiet;

  const was = valuesOf(earlier);
  const is = valuesOf(state);
  const changed = [...new Set([...was.keys(), ...is.keys()])].filter((name) => was.get(name) !== is.get(name));
  const failCounts = changed.filter((name) => name.startsWith("fail-count-"));
  // A retry removes a fail count too, but is nobody's request.
  const isCleanedUp = (name: string) => !is.has(name) && !is.has(retryAttribute(name.replace(/^fail-count-|#.*/g, "")));
  const request = changed.find((name) => REQUESTS.has(name)) ?? failCounts.find(isCleanedUp);
  const cause = request ?? changed.find((name) => decidesPlacement(cib, name));
  const failures = failCounts.filter((name) => is.has(name)).map((name) => [name.replace(/^fail-count-|[:#].*/g, "")]);
  if (cause === undefined) return { ...quiet, failures };

  const address = cause.startsWith(CARRIER_PREFIX) ? cause.slice(CARRIER_PREFIX.length) : undefined;
  const text = `a change of the ${address ? `carrier for ${address}` : `attribute ${cause}`} on ${uname}`;
  const isDeadLink = address !== undefined && !was.has(cause) && is.get(cause) === "down";
  const isImprovement = request === undefined && rankOf(is.get(cause)) > rankOf(was.get(cause));
  const trigger = { isPlanned: request !== undefined, isRemoval: !is.has(cause), node: uname, isImprovement, text };
  return { trigger: { ...trigger, isDeadLink, isRepair: failCounts.includes(cause) }, failures, operations };
}

/** Higher is better, for connectivity, carriers and health. Other words give NaN. */
function rankOf(value = "0"): number {
  return { down: -2, red: -2, unsteady: -1, yellow: -1, green: 0 }[value] ?? Number(value);
}

function valuesOf(state: Element | undefined): Map<string, string | undefined> {
  const pairs = transientSets(state).flatMap(({ children }) => children);
  return new Map(pairs.map(({ attributes }) => [attributes["name"] ?? "", attributes["value"]]));
}

const ruleAttributes = memoize((constraints: Element) => new Set(attributesReadBy(constraints)));

/**
 * True if the node attribute can move resources. Promotion scores do not count, even in a rule: agents change them
 * during every planned switchover.
 */
function decidesPlacement(cib: Element, name: string): boolean {
  if (name.startsWith(PROMOTION_SCORE)) return false;
  if (name.startsWith("#health") || name.startsWith(CARRIER_PREFIX)) return true;
  const constraints = configSection(cib, "constraints");
  return constraints !== undefined && ruleAttributes(constraints).has(name);
}

function lastOperationOf(history: Element): Operation[] {
  return history.children.filter(isLastOperation).map((entry) => ({
    resource: baseId(history.attributes["id"] ?? ""),
    name: entry.attributes["operation"] ?? "",
    hasStarted: /^(start|promote)$/.test(entry.attributes["operation"] ?? "") && entry.attributes["rc-code"] === "0",
    beginEpochMs: 1_000 * Number(entry.attributes["last-rc-change"] ?? 0),
    endEpochMs: latestEndEpochMs(entry),
  }));
}

/** The latest time at which the operation can have ended. The history has its start only in whole seconds. */
export function latestEndEpochMs({ attributes }: Element): number {
  return 1_000 * (Number(attributes["last-rc-change"] ?? 0) + 1) + Number(attributes["exec-time"] ?? 0);
}
