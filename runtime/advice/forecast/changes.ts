// Derives from the actions of a simulated failover what happens to each service, and when it is interrupted.

import { compareNames } from "../../model/values/text.ts";
import { metaOf } from "../../services/controller/transition/operations.ts";
import type { GraphAction } from "../../services/transition.ts";
import { type Service, type Services, serviceId } from "./services.ts";
import type { Timed } from "./timeline.ts";
import type { EffectKind } from "./types.ts";

export interface ServiceChange {
  readonly service: Service;
  readonly kind: EffectKind;
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** Where it runs afterwards, promoted or not. */
  readonly running: readonly string[];
  /** Present if for a while no instance has the service's role. `end` is the action that restores it. */
  readonly interruption?: { readonly sinceMs: number; readonly end: Timed };
}

/** The operations that end a role, and those that begin it. A live migration arrives before its source stops. */
const ROLE_CHANGES = {
  running: { ending: ["stop"], beginning: ["start", "migrate_from"] },
  promoted: { ending: ["stop", "demote"], beginning: ["promote"] },
} as const;

/** Whether the action fences a node. Unfencing is a `stonith` action too, and does not count. */
export function isFence(action: GraphAction): boolean {
  return action.operation === "stonith" && metaOf(action, "stonith_action") !== "on";
}

/** Only services that run now can change. `lost`: the nodes that are gone from the start. */
export function serviceChanges(
  services: Services,
  executed: readonly Timed[],
  lost: readonly string[] = [],
): ServiceChange[] {
  const operations = new Map<string, Timed[]>();
  const goneAtMs = new Map<string, number>();
  const restartable = new Set<string>();
  for (const timed of executed) {
    const { action } = timed;
    if (action?.node === undefined) continue;
    if (isFence(action)) goneAtMs.set(action.node, timed.beginMs);
    // The fence of a guest node is a pseudo-action: the stop of its machine does the work.
    if (isFence(action) && action.kind === "pseudo") restartable.add(action.node);
    if (action.kind !== "resource" || action.primitive === undefined) continue;
    const id = serviceId(services, action.primitive.longId ?? action.primitive.id);
    const ofService = operations.get(id) ?? [];
    ofService.push(timed);
    operations.set(id, ofService);
  }
  for (const node of lost) goneAtMs.set(node, 0);

  return [...services.values()].flatMap((service) => {
    const ofService = operations.get(service.id) ?? [];
    if (service.running.size === 0) return [];
    const running = followRole(service.running, ROLE_CHANGES.running, ofService, { goneAtMs, restartable });
    const promoted = followRole(service.promoted, ROLE_CHANGES.promoted, ofService, { goneAtMs, restartable });
    return classify(service, running, promoted) ?? [];
  });
}

interface Departures {
  readonly goneAtMs: ReadonlyMap<string, number>;
  /** The guest nodes among those that are gone. They can run services again after their fence. */
  readonly restartable: ReadonlySet<string>;
}

/** The nodes that have one role of a service, before and after the actions. */
interface RoleHistory {
  readonly before: ReadonlySet<string>;
  readonly after: ReadonlySet<string>;
  /** When each node of `before` first lost the role. */
  readonly endedAtMs: ReadonlyMap<string, number>;
  readonly firstArrival: Timed | undefined;
}

function followRole(
  before: ReadonlySet<string>,
  { ending, beginning }: { readonly ending: readonly string[]; readonly beginning: readonly string[] },
  operations: readonly Timed[],
  { goneAtMs, restartable }: Departures,
): RoleHistory {
  const after = new Set(before);
  const endedAtMs = new Map<string, number>();
  const arrivedAtMs = new Map<string, number>();
  let firstArrival: Timed | undefined;
  const end = (node: string, atMs: number): void => {
    after.delete(node);
    if (before.has(node)) endedAtMs.set(node, Math.min(atMs, endedAtMs.get(node) ?? atMs));
  };

  for (const timed of operations) {
    const { operation = "", node = "" } = timed.action ?? {};
    if (ending.includes(operation)) end(node, timed.beginMs);
    if (!beginning.includes(operation)) continue;
    after.add(node);
    arrivedAtMs.set(node, timed.beginMs);
    if (firstArrival === undefined || timed.endMs < firstArrival.endMs) firstArrival = timed;
  }

  for (const [node, atMs] of goneAtMs) {
    // A guest is usable again after its fence.
    const isBack = after.has(node) && (arrivedAtMs.get(node) ?? -1) >= atMs && restartable.has(node);
    end(node, atMs);
    if (isBack) after.add(node);
  }

  return { before, after, endedAtMs, firstArrival };
}

/**
 * Names the change of a service, or returns undefined if there is none. The main role is the promoted one if the
 * service has a primary, and else running at all. A service that ends without an instance in its main role is `down` or
 * `unpromoted`. Otherwise the change of the main role is reported. If the primary is untouched, that of the replicas
 * is.
 */
function classify(service: Service, running: RoleHistory, promoted: RoleHistory): ServiceChange | undefined {
  const isPromoted = promoted.before.size > 0;
  const main = isPromoted ? promoted : running;
  const common = { service, running: [...running.after].sort(compareNames) };

  if (running.after.size === 0) return { ...common, kind: "down", from: [...running.before], to: [] };
  if (main.after.size === 0) return { ...common, kind: "unpromoted", from: [...main.before], to: [] };

  const { before, after, endedAtMs, firstArrival: end } = main.endedAtMs.size > 0 ? main : running;
  if (endedAtMs.size === 0) return undefined;

  const sinceMs = Math.max(...endedAtMs.values());
  const isMigrated = end?.action?.operation === "migrate_from";
  // The service is interrupted only if every instance lost the role, and not by a live migration.
  const isInterrupted = main.endedAtMs.size === main.before.size && !isMigrated;
  const timing = isInterrupted && end !== undefined && end.endMs >= sinceMs ? { interruption: { sinceMs, end } } : {};

  const left = [...before].filter((node) => !after.has(node));
  const to = [...after].filter((node) => !before.has(node));
  const restarted = [...endedAtMs.keys()].filter((node) => after.has(node));

  if (to.length > 0 && left.length > 0)
    return { ...common, ...timing, kind: before === promoted.before ? "promoted" : "moved", from: left, to };
  if (restarted.length > 0) return { ...common, ...timing, kind: "restarted", from: restarted, to: [] };
  return { ...common, kind: "reduced", from: left, to: [] };
}
