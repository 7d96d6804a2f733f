// crm_resource --cleanup and --refresh. The cluster's cleanup request always probes again, so --cleanup sends it only
// for what has failed.

import { requestOutcome, type Session, sendRequest } from "../../client/session.ts";
import { findNode } from "../../formats/status/conditions.ts";
import { type Resource, rootOf, shownId } from "../../formats/status/resources.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { idOf } from "../../model/cib/elements.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { compareText } from "../../model/values/text.ts";
import { isDown } from "../../services/controller/status/node-states.ts";
import { failure, type Handler, type ResourceCall } from "./call.ts";
import { type Failure, failedOperations, failureAttributes, operationKey } from "./fail-counts.ts";
import { obstaclesOf } from "./queries.ts";
import { clusterOf, primitivesOf, requireResource } from "./state.ts";

/** The size of a batch of requests. It stays below the node's limit for one connection. */
const CONCURRENT_REQUESTS = 8;

export interface CleanupScope {
  /** Default: all resources. */
  readonly resource: Resource | undefined;
  readonly node: string | undefined;
  /** `monitor_10000`. Default: all operations. */
  readonly operation?: string | undefined;
}

interface Target {
  readonly resource?: string;
  readonly node?: string;
  /** Clear only the fail count of this operation. */
  readonly operation?: string;
}

async function readScope(call: ResourceCall): Promise<{ cib: Element; scope: CleanupScope }> {
  const { options, context } = call;
  if (!(await context.localNode()).quorate)
    throw failure("noQuorum", "Nothing was cleaned up: this node has no quorum.");
  const cib = await context.cib.read();
  const id = options.get("resource");
  const cluster = id === undefined ? undefined : clusterOf(cib);
  const named = cluster && requireResource(cluster, call.resourceId());
  const resource = cluster && named && !options.has("force") ? rootOf(cluster, named) : named;
  const operation = operationKey(options.get("operation"), options.get("interval"));
  return { cib, scope: { resource, node: call.node(cib), operation } };
}

function nodesIn(cib: Element, { node }: CleanupScope): string[] {
  return node === undefined ? nodeStates(cib).map(({ attributes }) => attributes["uname"] ?? "") : [node];
}

/** Each resource with a failure in the scope, for each node. */
export function failedTargets(cib: Element, scope: CleanupScope): Target[] {
  const wanted = scope.resource && new Set(primitivesOf(scope.resource).map(shownId));
  const isWanted = ({ resource }: Failure) =>
    wanted === undefined || wanted.has(resource) || wanted.has(baseId(resource));
  const isOfOperation = ({ operation }: Failure) => scope.operation === undefined || operation === scope.operation;
  return nodesIn(cib, scope).flatMap((node) => {
    const counts = failureAttributes(cib, node, "fail-count");
    const all = [...counts, ...failureAttributes(cib, node, "last-failure"), ...failedOperations(cib, node)];
    const failed = new Set(
      all.filter((entry) => isWanted(entry) && isOfOperation(entry)).map(({ resource }) => resource),
    );
    return [...failed].map((resource) => {
      const hasOthers = counts.some((count) => count.resource === resource && !isOfOperation(count));
      return { resource, node, ...given({ operation: hasOthers ? scope.operation : undefined }) };
    });
  });
}

/**
 * Sends the cleanup requests in concurrent batches. If they were sent one by one, a resource could start on the first
 * node that is cleared, only to move to the next.
 */
async function send(call: ResourceCall, session: Session, targets: readonly Target[]): Promise<void> {
  for (let at = 0; at < targets.length; at += CONCURRENT_REQUESTS) {
    const batch = targets.slice(at, at + CONCURRENT_REQUESTS);
    const outcomes = await Promise.all(
      batch.map((target) => requestOutcome(session, { request: "cleanup", ...target })),
    );
    for (const line of outcomes.flatMap(({ skipped = [] }) => skipped)) call.context.printError(`${line}\n`);
  }
}

/** Prints what was cleaned up. A node that is down is listed only if a failure on it was cleared. */
function report(call: ResourceCall, cib: Element, scope: CleanupScope, cleared: readonly Target[] = []): void {
  const { resource, node } = scope;
  const down = nodeStates(cib)
    .filter(isDown)
    .map(({ attributes }) => attributes["uname"]);
  const nodes = nodesIn(cib, scope).filter(
    (name) => !down.includes(name) || cleared.some((target) => target.node === name),
  );
  if (resource === undefined) call.inform([`Cleaned up all resources on ${node ?? "all nodes"}`]);
  else {
    const ids = primitivesOf(resource).map(({ id }) => id);
    call.inform(ids.flatMap((id) => nodes.map((name) => `Cleaned up ${id} on ${name}`)));
    const cluster = clusterOf(cib);
    call.inform(obstaclesOf(cluster, resource, findNode(cluster, node)).lines);
  }
}

export const cleanup: Handler = async (call) => {
  const session = await call.liveSession("cleanup");
  const { cib, scope } = await readScope(call);
  const targets = failedTargets(cib, scope).sort((one, other) => compareText(one.resource ?? "", other.resource ?? ""));
  const recorded = nodeStates(cib).flatMap(historiesOf).map(idOf);
  const known = new Set<string | undefined>([...resourcePlaces(cib).keys(), ...recorded]);
  const requested = targets.filter(({ resource }) => known.has(resource));
  await send(call, session, requested);

  // A cleanup request is refused if only the fail count of a resource is left, so delete those attributes directly.
  for (const { resource, node = "" } of targets.filter((target) => !known.has(target.resource))) {
    const left = (["fail-count", "last-failure"] as const).flatMap((kind) => failureAttributes(cib, node, kind));
    for (const { name } of left.filter(
      (attribute) =>
        attribute.resource === resource && attribute.operation === (scope.operation ?? attribute.operation),
    ))
      await sendRequest(session, { request: "attribute", node, name, value: null, dampeningMs: 0 });
  }
  report(call, cib, scope, targets);
};

export const refresh: Handler = async (call) => {
  const session = await call.liveSession("refresh");
  const { cib, scope } = await readScope(call);
  await send(call, session, [given({ resource: scope.resource && shownId(scope.resource), node: scope.node })]);
  report(call, cib, scope);
};
