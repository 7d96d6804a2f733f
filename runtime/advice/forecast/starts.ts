// Judges the starts of a predicted failover by the preflight checks: each node's test of whether a resource could start
// there.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { preflightOf } from "../../model/records/preflight.ts";
import { hasFailedLately } from "../../model/records/retries.ts";
import type { Evidence } from "../../model/status/readiness-schema.ts";
import { runToCompletion } from "../../model/steps.ts";
import type { GraphAction } from "../../services/transition.ts";
import { allProofs } from "../standbys/evidence.ts";
import { leaseDoubt } from "./lease-doubt.ts";
import { type Services, serviceId } from "./services.ts";
import type { Remark } from "./types.ts";
import { someNames } from "./wording.ts";

export const UNCHECKED = "preflight-unavailable";
const IN_REPLICA = "It runs in a container that does not exist yet.";
const RETRIED = "Its last start there failed less than five minutes ago, and would be tried again.";

/** A start that is not known to work. */
export interface RiskyStart {
  readonly action: GraphAction;
  readonly service: string;
  readonly node: string;
  /** `not-ready`: it would fail. `unknown`: its outcome is in doubt. `unchecked`: no check can ever tell. */
  readonly state: "not-ready" | "unknown" | "unchecked";
  readonly reason: string;
  /** The start fails, but the prediction covers all that follows from the failure. */
  readonly isContained?: boolean;
}

export interface StartRisks {
  /** The starts that would fail. */
  readonly unready: readonly RiskyStart[];
  readonly unverified: readonly RiskyStart[];
}

/** Caches the successful drills for each prediction. A prediction has one `Moment`, which serves as the key. */
const proofsAt = new WeakMap<Moment, { readonly cib: Element; readonly proofs: Evidence["proofs"] }>();

function isProven(cib: Element, moment: Moment, primitive: string, node: string): boolean {
  const known = proofsAt.get(moment);
  const proofs = known?.cib === cib ? known.proofs : runToCompletion(allProofs(cib, moment));
  proofsAt.set(moment, { cib, proofs });
  return proofs.some((proof) => proof.resource === baseId(primitive) && proof.node === node);
}

/**
 * Judges one action of a failover. The first case that applies decides:
 * - A start whose preflight check has failed is `not-ready`.
 * - It is `unknown` if the node may lack its watchdog lease, the service's monitor cannot tell its state, or its start
 *   has lately failed there.
 * - A passed check means no risk, unless the running instance would not start again. That is `not-ready` too.
 * - Without a conclusive check, a successful drill (a test move to that node) means no risk.
 * - Else the start is `unchecked` if only a start could tell, and `unknown` otherwise.
 *
 * Undefined if there is no risk, and for any action but a start.
 */
export function startRisk(
  cib: Element,
  moment: Moment,
  services: Services,
  action: GraphAction,
): RiskyStart | undefined {
  const { kind, operation, primitive, node } = action;
  if (kind !== "resource" || operation !== "start" || primitive === undefined || node === undefined) return undefined;
  const service = serviceId(services, primitive.longId ?? primitive.id);
  // A service that is down already is not counted, and a fence device is no service.
  const { running, unknownOn } = services.get(service) ?? {};
  if ((running?.size ?? 0) === 0) return undefined;

  const result = preflightOf(cib, primitive.id, node, moment);
  const monitorDoubt = unknownOn && `Its monitor cannot tell on ${unknownOn}, and so may confirm no start.`;
  const retryDoubt = hasFailedLately(cib, node, primitive.id, 1_000 * moment.nowEpochSeconds) ? RETRIED : undefined;
  const doubt = result.state === "not-ready" ? undefined : (leaseDoubt(cib, node) ?? monitorDoubt ?? retryDoubt);
  if (doubt !== undefined) return { action, service, node, state: "unknown", reason: doubt };

  // `ready` with a reason means that the instance runs there, but would not start again.
  if (result.state === "ready")
    return result.reason === undefined
      ? undefined
      : { action, service, node, state: "not-ready", reason: result.reason };

  if (result.state === "not-ready") return { action, service, node, ...result };

  if (isProven(cib, moment, primitive.id, node)) return undefined;
  if (remoteNodes(cib).get(node)?.kind === "bundle")
    return { action, service, node, state: "unchecked", reason: IN_REPLICA };
  return { action, service, node, state: result.needsStart ? "unchecked" : "unknown", reason: result.reason };
}

export function unreadyReason({ node, reason }: RiskyStart): Remark {
  return { code: "preflight", text: `it cannot start on ${node}: ${reason.replace(/\.$/, "")}` };
}

/**
 * The starts that make the verdict `unknown`. A failed start is among them unless it is contained, because the agent
 * may call its error fatal, or fail to stop afterwards.
 */
export function startDoubts({ unready, unverified }: StartRisks): Remark[] {
  return remarksOf([
    ...unready.filter(({ isContained }) => !isContained),
    ...unverified.filter(({ state }) => state === "unknown"),
  ]);
}

/** The failed starts that only delay the recovery, and the starts that cannot be checked. */
export function startWarnings({ unready, unverified }: StartRisks): Remark[] {
  return remarksOf([
    ...unready.filter(({ isContained }) => isContained),
    ...unverified.filter(({ state }) => state === "unchecked"),
  ]);
}

function remarksOf(starts: readonly RiskyStart[]): Remark[] {
  const groups = groupBy(starts, ({ state, node, reason }) => `${state} ${node} ${reason}`);
  return [...groups.values()].flatMap((group) => {
    const names = someNames([...new Set(group.map(({ service }) => service))]);
    return group.slice(0, 1).map(({ state, node, reason, isContained }) => {
      if (state === "unchecked") {
        const text = `The start of ${names} on ${node} is not checked in advance. ${reason}`;
        return { code: UNCHECKED, text, isNote: true };
      }
      if (state === "unknown")
        return { code: "preflight-unknown", text: `It is unknown whether ${names} can start on ${node}. ${reason}` };
      const delay = isContained ? ", which delays the recovery" : "";
      return { code: "preflight", text: `${names} would first fail to start on ${node}${delay}: ${reason}` };
    });
  });
}
