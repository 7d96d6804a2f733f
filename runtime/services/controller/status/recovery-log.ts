// Logs events that tell which resources a fault took down, and when the cluster had finished its recovery. Nodes of
// earlier releases derive their incidents from these events.
//
// A lost node causes at most two events, whatever it ran. Without a fault, nothing is logged.

import type { Element } from "../../../kernel/cib/element.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import type { RecoveryCode } from "../../../model/records/availability/recovery-codes.ts";
import { isWanted } from "../../../model/records/availability/wanted.ts";
import { Configured } from "../../../model/status/configured.ts";
import { runToCompletion } from "../../../model/steps.ts";
import { abridged } from "../../../model/values/wording.ts";
import type { UntimedEvent } from "../../node-events.ts";
import type { OperationResult } from "../../operation.ts";
import { type ControllerContext, configurationOf, type ExecutorNode, executorNodes, nodeName } from "../effects.ts";
import { activeResources, isHealthyOn, isPromotedOn } from "./history.ts";

const NAMES_IN_TEXT = 5;

/** The best role that a resource has in the cluster. */
const NONE = 0;
const STARTED = 1;
const PROMOTED = 2;

const ROLE_AFTER: Readonly<Record<string, number>> = { start: STARTED, migrate_from: STARTED, promote: PROMOTED };

/** An instance that has lost a role. */
interface Outage {
  readonly role: number;
  readonly node: string;
  readonly sinceMs: number;
}

export class RecoveryLog {
  /** By node and resource: migrate_to has failed, and the next result tells whether that is an outage. */
  readonly #inDoubt = new Set<string>();
  /** The resources that were logged as down, each with the role that it has lost. */
  readonly #down = new Map<string, number>();
  /** Stopped as planned, as for a move. They count as down if a fault follows before they run again. */
  readonly #stopped = new Map<string, Outage>();
  #isRecovering = false;
  #hadQuorum = false;
  #lacksQuorum = false;
  /** The coordinator of the latest view with quorum. */
  #coordinator: QuorumState["coordinator"] | undefined;
  /** From a change of coordinator until the new one is idle: resources may be down that it has not seen stop. */
  #isTakingOver = false;
  /** The CIB at the last check of `#down`. */
  #checked: Element | undefined;

  clear(): void {
    this.#inDoubt.clear();
    this.#down.clear();
    this.#stopped.clear();
    this.#isRecovering = false;
  }

  standing({ established, quorate, coordinator }: QuorumState): void {
    if (!established) return;
    this.#isTakingOver ||= this.#coordinator !== undefined && this.#coordinator !== coordinator;
    if (quorate) this.#coordinator = coordinator;
    this.#hadQuorum ||= quorate;
    this.#lacksQuorum = this.#hadQuorum && !quorate;
  }

  /** The node was lost or fenced. `before`: the CIB that still has its history. */
  nodeLost(node: ExecutorNode, before: Element, context: ControllerContext): void {
    const id = `${node.id}`;
    const others = onlineNodes(context).filter((other) => other !== id);
    const lost = activeResources(before, id).flatMap((resource) => {
      const role = isPromotedOn(before, id, resource) ? PROMOTED : STARTED;
      const isNew = role > (this.#down.get(resource) ?? NONE) && role > roleOf(before, others, resource);
      return isNew ? [{ resource, role }] : [];
    });
    for (const { resource, role } of lost) this.#down.set(resource, role);
    for (const [role, same] of groupBy(lost, (one) => one.role)) {
      const resources = same.map(({ resource }) => resource);
      context.report({ ...downEvent(resources, role), node: node.name });
    }
    this.#begin(context);
    if (lost.length > 0 || !isOnline(before, id)) return;
    const text = `No resource has lost its last instance with ${node.name}`;
    context.report({ ...recoveryEvent("resources-down", [], text), node: node.name });
  }

  /**
   * Follows the roles that a result gains or loses. Call it after the result is written. `before`: the CIB without it.
   *
   * A successful start or promotion ends the resource's outage. A stop, a demotion or a failure is only remembered at
   * first, because a planned move is no outage. The remembered resources are logged as down when a fault occurs, or if
   * they were stopped during a recovery or without quorum.
   */
  result(result: OperationResult, isFault: boolean, before: Element, context: ControllerContext): void {
    const { action, resource } = result.operation;
    const wanted = ROLE_AFTER[action] ?? NONE;
    const copy = `${result.node} ${resource.id}`;
    const wasInDoubt = this.#inDoubt.delete(copy);
    if (isFault && action === "migrate_to") {
      this.#inDoubt.add(copy);
    } else if (!isFault && wanted > NONE) {
      if (this.#isTakingOver && this.#isRecovering) this.#reportInherited(result, wanted, before, context);
      if (wanted >= (this.#down.get(resource.id) ?? NONE)) this.#down.delete(resource.id);
      if (wanted >= (this.#stopped.get(resource.id)?.role ?? NONE)) this.#stopped.delete(resource.id);
    } else if (resource.class !== "stonith" && (isFault || wasInDoubt || action === "stop" || action === "demote")) {
      const role = Math.max(roleOf(before, [`${result.node}`], resource.id), wasInDoubt ? STARTED : wanted);
      const known = this.#stopped.get(resource.id)?.role ?? NONE;
      // Of a clone, the last stop counts. A failed start continues the outage of the stop before it.
      const isNew = role > known || (role === known && role > NONE && wanted === NONE);
      const node = nodeName(context.config, result.node);
      if (isNew) this.#stopped.set(resource.id, { role, node, sinceMs: context.nowMs - result.execTimeMs });
    }
    if (isFault || (this.#stopped.size > 0 && (this.#isRecovering || this.#lacksQuorum))) this.#begin(context);
  }

  /** The coordinator has nothing to do. */
  idle(context: ControllerContext): void {
    this.#stopped.clear();
    this.#isTakingOver = false;
    if (this.#down.size > 0 && this.#checked !== context.writer.working) this.#review(context);
    if (!this.#isRecovering) return;
    this.#isRecovering = false;
    const down = [...this.#down.keys()];
    const text = `The cluster has finished reacting${down.length === 0 ? "" : `. Still down: ${abridged(down, NAMES_IN_TEXT)}`}`;
    context.report({
      ...recoveryEvent("recovery-ended", down, text),
      severity: down.length === 0 ? "info" : "warning",
    });
  }

  /** Records a start or promotion that ends an outage which this coordinator has not seen begin. */
  #reportInherited(result: OperationResult, role: number, before: Element, context: ControllerContext): void {
    const { action, resource } = result.operation;
    if (resource.class === "stonith" || action === "migrate_from" || this.#down.has(resource.id)) return;
    if (roleOf(before, onlineNodes(context), resource.id) >= role) return;
    const text = `${resource.id} had no ${role === PROMOTED ? "promoted" : "working"} instance when the coordinator changed, and has one now`;
    const node = nodeName(context.config, result.node);
    context.report({ ...recoveryEvent("resources-restored", [resource.id], text), node });
  }

  /** Begins or continues a recovery, and logs the stopped resources as down unless another instance has their role. */
  #begin(context: ControllerContext): void {
    this.#isRecovering = true;
    const nodes = onlineNodes(context);
    for (const [resource, { role, node, sinceMs }] of this.#stopped) {
      const best = Math.max(this.#down.get(resource) ?? NONE, roleOf(context.writer.working, nodes, resource));
      if (role <= best || isUnwanted(resource, context)) continue;
      this.#down.set(resource, role);
      context.report({ ...downEvent([resource], role), node, durationMs: Math.round(context.nowMs - sinceMs) });
    }
    this.#stopped.clear();
  }

  /** Ends the outages that no start or promotion will end. */
  #review(context: ControllerContext): void {
    this.#checked = context.writer.working;
    const nodes = onlineNodes(context);
    const end = (code: RecoveryCode, text: string, applies: (resource: string, role: number) => boolean): void => {
      const resources = [...this.#down].filter(([id, role]) => applies(id, role)).map(([id]) => id);
      for (const resource of resources) this.#down.delete(resource);
      if (resources.length > 0)
        context.report(recoveryEvent(code, resources, `${text}: ${abridged(resources, NAMES_IN_TEXT)}`));
    };
    end("resources-found", "Found running", (id, role) => roleOf(context.writer.working, nodes, id) >= role);
    end("resources-disabled", "Disabled or deleted while down", (id) => isUnwanted(id, context));
  }
}

function isOnline(cib: Element, nodeId: string): boolean {
  return nodeState(cib, nodeId)?.attributes["in_ccm"] === "true";
}

/**
 * The ids of the online nodes. Members are taken from the view, because the status lags when several are lost at once.
 */
function onlineNodes(context: ControllerContext): string[] {
  // The services of a remote node outlast its owner.
  const isUp = ({ id }: ExecutorNode) =>
    typeof id === "string" ? isOnline(context.writer.working, id) : context.incarnationOf(id) !== undefined;
  return executorNodes(context)
    .filter(isUp)
    .map(({ id }) => `${id}`);
}

function roleOf(cib: Element, nodeIds: readonly string[], resource: string): number {
  const healthy = nodeIds.filter((id) => isHealthyOn(cib, id, resource));
  return healthy.some((id) => isPromotedOn(cib, id, resource)) ? PROMOTED : healthy.length > 0 ? STARTED : NONE;
}

function isUnwanted(resource: string, context: ControllerContext): boolean {
  // The connection of a guest is implied by its machine.
  const id = remoteNodes(context.writer.working).get(resource)?.host ?? resource;
  return !isWanted(runToCompletion(Configured.of(configurationOf(context))), id);
}

function downEvent(resources: readonly string[], role: number): UntimedEvent {
  const [code, what] =
    role === PROMOTED ? (["promoted-down", "promoted"] as const) : (["resources-down", "working"] as const);
  const text = `${abridged(resources, NAMES_IN_TEXT)} ${resources.length === 1 ? "has" : "have"} no ${what} instance`;
  return { ...recoveryEvent(code, resources, text), severity: "warning" };
}

function recoveryEvent(code: RecoveryCode, resources: readonly string[], text: string): UntimedEvent {
  const [resource] = resources;
  const about = resource === undefined ? {} : resources.length === 1 ? { resource } : { resources };
  return { kind: "recovery", code, text, severity: "info", ...about };
}
