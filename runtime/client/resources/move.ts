// Moves and bans resources, and clears those constraints.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { activeHosts, clearEdits, onlyNodeOf } from "../../model/edits/move.ts";
import { dataMoveEdits } from "../../model/edits/move-data.ts";
import { findAnyNode, findResource, type Refused } from "../../model/edits/plan.ts";
import { clusterStatus } from "../../model/status.ts";
import { orThrow } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import type { Drill, DrillOptions } from "../drill/types.ts";
import { endOfLifetime } from "../lifetime.ts";
import type { Session } from "../session.ts";
import type { Goal } from "../wait/goal.ts";

/** Without `to` and `from`, the resource moves away from where it runs. */
export interface MoveOptions {
  readonly to?: string;
  /** Bans the resource from this node. */
  readonly from?: string;
  /** Moves only the promoted role. */
  readonly promoted?: boolean;
  /** How long the constraint lasts: `30min`, `PT1H`. Default: until it is cleared. */
  readonly lifetime?: string;
  /** Moves a service to a node that lacks its data. The data stays on the old node. */
  readonly acceptLoss?: boolean;
}

export function moveResource(session: Session, id: string, { lifetime, ...target }: MoveOptions = {}): Change {
  const until = lifetime === undefined ? undefined : endOfLifetime(lifetime);
  return new Change(session, {
    edit: (cib) =>
      refusedInBundle(cib, id, target.to) ?? dataMoveEdits(cib, id, { ...target, ...given({ until }) }, momentNow()),
    goal: (cib) => moveGoal(cib, id, target),
    rechecksTargets: true,
  });
}

/** A resource inside a bundle stays in its container, so only the bundle can go to another node. */
function refusedInBundle(cib: Element, id: string, to: string | undefined): Refused | undefined {
  const [top] = orThrow(findResource(cib, id)).parents;
  if (top?.name !== "bundle" || to === undefined) return undefined;

  const bundle = top.attributes["id"];
  if (remoteNodes(cib).get(to)?.bundle === bundle) return undefined;
  return { refused: `"${id}" runs inside the bundle "${bundle}". Move "${bundle}" instead.`, code: "refused" };
}

/** Removes the constraints of earlier moves and bans; with `node`, only those for that node. */
export function clearResource(session: Session, id: string, node?: string): Change {
  return new Change(session, {
    edit: (cib) => clearEdits(cib, id, node === undefined ? undefined : orThrow(findAnyNode(cib, node)).name),
  });
}

/** Undefined when the node is unknown or ambiguous; the move is then refused. */
function moveGoal(cib: Element, resource: string, { to, from, promoted = false }: MoveOptions): Goal | undefined {
  const named = to ?? from;
  const node = named === undefined ? onlyNodeOf(cib, resource, promoted) : findAnyNode(cib, named);
  if ("refused" in node) return undefined;

  // With an instance on the node already, only the promoted role is left to move.
  if (to !== undefined && !promoted && hasReplicaOn(cib, resource, node.name)) {
    const otherwise = `The move stays in force until "systole resource clear ${resource}". To move the primary, add --promoted.`;
    return { kind: "moved", resource, node: node.name, place: "promoted", promoted: true, otherwise };
  }

  const place = to === undefined ? "absent" : promoted ? "promoted" : "runs";
  return { kind: "moved", resource, node: node.name, place, promoted };
}

function hasReplicaOn(cib: Element, resource: string, node: string): boolean {
  const status = clusterStatus(cib);
  const primaries = activeHosts(status, resource, true);
  return primaries.length > 0 && !primaries.includes(node) && activeHosts(status, resource, false).includes(node);
}

/** Plans the moves of a service to each standby and back. Nothing changes before `run`. */
async function drill(session: Session, id: string, options?: DrillOptions): Promise<Drill> {
  // Imported on demand, because the scheduler is large.
  return (await import("../drill/drill.ts")).planDrill(session, id, options);
}

export const moveOperations = ({ checked, optional, text, texts, integer, flag, strict }: Binder) => ({
  move: checked(
    moveResource,
    "move(id, options)",
    text,
    optional(strict({ to: text, from: text, promoted: flag, lifetime: text, acceptLoss: flag })),
  ),
  drill: checked(
    drill,
    "drill(id, options)",
    text,
    optional(strict({ to: text, checks: texts, checkTimeoutMs: integer() })),
  ),
  clear: checked(clearResource, "clear(id, node)", text, optional(text)),
});
