// Finds the failures that ban a resource from a node, and decides which of them may be retried (retries.ts).

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { memoize } from "../../../kernel/objects.ts";
import type { Configuration } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { hasMode, nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { poolOf } from "../../../model/cib/pools.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { remoteNodesIn } from "../../../model/cib/remote-nodes.ts";
import { failureTimeoutMsOf, isManaged, migrationThresholdOf } from "../../../model/cib/resource-settings.ts";
import { agentOf, baseId, type ConfiguredResource, isDisabled } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import {
  type Entry,
  entriesOf,
  isFailureCopy,
  isLastOperation,
  recordedResult,
} from "../../../model/history/entries.ts";
import { scopeOf, verdictOf } from "../../../model/history/verdict.ts";
import { traitsOf } from "../../../model/plugins/traits.ts";
import { fenceSeries } from "../../../model/records/fence-loops.ts";
import { type Preflight, preflightOf, primitivesById } from "../../../model/records/preflight.ts";
import { RETRY_PREFIX } from "../../../model/records/retries.ts";
import { failurePolicyOf } from "../../../model/status/configured.ts";
import { topOf } from "../../../model/status/resources.ts";
import { INFINITY, parseScore } from "../../../model/values/score.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import { type ControllerContext, configurationOf, type ExecutorNode } from "../effects.ts";
import { historyOf, isActive } from "../status/history.ts";
import { clearFailureEdits, forgetFailureEdits, forgetResourceEdits } from "../status/results.ts";

interface Suspect {
  readonly node: ExecutorNode;
  /** The id of the history. */
  readonly resource: string;
  /** The node is in maintenance. */
  readonly isPaused: boolean;
}

/** A resource that is stopped on a node, and that a failure keeps away from it. */
export interface Ban extends Omit<Suspect, "isPaused"> {
  /** A probe has found something missing, so the retry begins with another probe. */
  readonly isOfProbe: boolean;
  /** It is part of a clone or bundle, and so may lack an instance although it runs elsewhere. */
  readonly isCloned: boolean;
  readonly isMount: boolean;
  readonly preflight: Preflight["state"];
  readonly mayRetry: boolean;
}

const SUBJECT = new RegExp(`^(?:fail-count-|${RETRY_PREFIX})([^#]+)`);

const namedIn = memoize((attributes: Element) =>
  attributes.children.flatMap(({ children }) =>
    children.flatMap((pair) => SUBJECT.exec(pair.attributes["name"] ?? "")?.[1] ?? []),
  ),
);

const uninstalledIn = memoize((lrm: Element) => {
  const isMissing = (entry: Element) => isLastOperation(entry) && recordedResult(entry) === OCF.notInstalled;
  const histories = childNamed(lrm, "lrm_resources")?.children ?? [];
  return histories.filter(({ children }) => children.some(isMissing)).map(idOf);
});

/**
 * The resources that may have a ban or a record of retries on the node. A failed probe leaves no fail count, and finding
 * it means reading every history, which waits until the cluster `isIdle`.
 */
export function suspectsOn(node: ExecutorNode, isIdle: boolean, context: ControllerContext): Suspect[] {
  const state = nodeState(context.writer.working, `${node.id}`);
  const [attributes, lrm] = [childNamed(state, "transient_attributes"), childNamed(state, "lrm")];
  const ids = new Set([...(attributes ? namedIn(attributes) : []), ...(lrm && isIdle ? uninstalledIn(lrm) : [])]);
  const isPaused =
    ids.size > 0 && hasMode(nodeAttributes(configurationOf(context), `${node.id}`, state), "maintenance");
  return [...ids].map((resource) => ({ node, resource, isPaused }));
}

/** Undefined if there is no ban, or if the resource may be active on the node, as before the stop after its failure. */
export function banOf({ node, resource, isPaused }: Suspect, context: ControllerContext): Ban | undefined {
  const [cib, nodeId] = [context.writer.working, `${node.id}`];
  const history = historyOf(cib, nodeId, resource);
  if (history !== undefined && isActive(history)) return undefined;

  const countOf = (operation: string) =>
    parseScore(transientAttribute(cib, nodeId, `fail-count-${resource}#${operation}_0`) ?? "0") ?? 0;
  // True: judge the entry as that of a managed resource.
  const copy = history && entriesOf(history).find(isFailureCopy);
  const verdict = copy && verdictOf(copy, true);
  const failure = verdict === "failed" ? copy : undefined;
  const isOfProbe = verdict === "unusable" && copy?.result === OCF.notInstalled;
  const scope = failure && scopeOf(failure);
  if (!isOfProbe && scope === undefined && countOf("start") < INFINITY) return undefined;

  // The connection of a guest counts as a part of its machine. That of a remote node is retried when its daemon answers
  // (remote/absence.ts).
  const configuration = configurationOf(context);
  const remote = remoteNodesIn(configuration).get(resource);
  const primitive = primitivesById(configuration).get((remote ? remote.host : baseId(resource)) ?? "");
  if (primitive === undefined) return undefined;

  const moment = momentAt(context.epochMs, context.config.timeZoneOffsetMinutes);
  const preflight = preflightOf(cib, resource, node.name, moment).state;
  const hasCausedFence = fenceSeries(cib).some((one) => one.resource === primitive.id && one.node === node.name);
  const isUnsafe = countOf("stop") > 0 || hasCausedFence;
  // An agent is often missing on purpose, so only a preflight that passes is a reason to probe again.
  const isPointless = scope === "cluster" || (isOfProbe && preflight !== "ready");
  return {
    node,
    resource,
    isOfProbe,
    isCloned: poolOf(topOf(primitive)) !== undefined,
    isMount: traitsOf(agentOf(primitive), cib).supplies === "mount",
    preflight,
    mayRetry: !isUnsafe && !isPointless && !isPaused && !isLeftToOperator(primitive, failure, configuration),
  };
}

/** Whether the operator has taken charge of the resource, or has decided what follows its failures. */
function isLeftToOperator(
  primitive: ConfiguredResource,
  failure: Entry | undefined,
  configuration: Configuration,
): boolean {
  const { meta } = primitive;
  const { maintenance, startFailureFatal, values } = propertiesIn(configuration);
  if (maintenance || !isManaged(meta) || isDisabled(primitive)) return true;

  const { operation = "start", intervalMs = 0 } = failure ?? {};
  return (
    (failurePolicyOf(primitive, operation, configuration, intervalMs) ?? "restart") !== "restart" ||
    migrationThresholdOf(meta) < INFINITY ||
    failureTimeoutMsOf(meta) > 0 ||
    (operation === "start" && startFailureFatal && values.has("start-failure-is-fatal"))
  );
}

/** Lifts a ban. This also deletes the record of its retries. */
export function liftingEdits(cib: Element, { node, resource, isOfProbe }: Ban): CibEdit[] {
  const forget = isOfProbe ? forgetResourceEdits : forgetFailureEdits;
  return [...clearFailureEdits(cib, `${node.id}`, resource), ...forget(cib, `${node.id}`, resource)];
}
