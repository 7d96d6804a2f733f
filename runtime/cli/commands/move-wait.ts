// After `resource move`: waits until the resource is where it shall be, and says meanwhile for what; or says what holds it.

import type { ApiClient } from "../../api/client.ts";
import { EXIT } from "../../host/errors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { onlyNodeOf } from "../../model/edits/move.ts";
import { findAnyNode, findResource } from "../../model/edits/plan.ts";
import { fencedBy } from "../../services/scheduler/explain/effects.ts";
import { type Goal, isReached, primitiveIds } from "../../services/scheduler/explain/goal.ts";
import { stripInstance } from "../../services/scheduler/state/tree.ts";
import { reportOn } from "../explain/explain.ts";
import { CliFailure } from "../failure.ts";
import type { CliIo } from "../io.ts";
import type { SessionOptions } from "../session.ts";
import { awaitDone, type Look } from "./wait.ts";
import { type Activities, Outcome } from "./wait-outcome.ts";

/** What was asked for: a resource, and the node that it shall run on or leave. */
export interface MoveWish {
  readonly resource: string;
  readonly node: string;
  readonly goal: Goal;
  /** Only the promoted instance is meant. */
  readonly promoted: boolean;
}

/** Waits until a move has come true; the sentence that says so. */
export function awaitMove(
  io: CliIo,
  options: SessionOptions,
  client: ApiClient,
  changed: Element,
  wish: MoveWish,
): Promise<string> {
  const text = `"${wish.resource}" is still moving, and this command has stopped waiting. "systole resource why ${wish.resource}" shows how it is.`;
  return awaitDone(io, options, client, new Outcome(changed), {
    resources: [wish.resource],
    done: ({ found }) => (isDone(found, wish) ? doneText(found, wish) : undefined),
    isPlanned: (look) => isPlanned(look, wish),
    held: ({ cib }) => heldText(cib, wish),
    unfinished: { code: "still-moving", text },
  });
}

function isDone(found: Activities, { node, goal, promoted }: MoveWish): boolean {
  return [...found.values()].every((activities) => {
    if (activities.some(({ pending }) => pending !== undefined)) return false;
    const meant = activities.filter(
      ({ role, failed }) => !failed && (promoted ? role === "Promoted" : role !== "Stopped"),
    );
    const isHere = meant.some((one) => one.node === node);
    return goal === "absent" ? !isHere && meant.length > 0 : isHere;
  });
}

function doneText(found: Activities, { resource, node, goal }: MoveWish): string {
  const where = [...new Set([...found.values()].flat().map((one) => one.node))].sort().join(" and ");
  if (goal === "absent") return `"${resource}" runs on ${where} now.`;
  return goal === "promoted" ? `"${resource}" is promoted on ${node} now.` : `"${resource}" runs on ${node} now.`;
}

function isPlanned(look: Look, { resource, node, goal, promoted }: MoveWish): boolean {
  const { cib } = look;
  const plan = look.plan();
  if (goal === "absent" && fencedBy(plan).has(node)) return true;
  if (goal !== "absent" || !promoted) return isReached(cib, resource, node, goal, plan);
  const place = findResource(cib, resource);
  const ids = "refused" in place ? [] : primitiveIds(place.element);
  return plan.placements.some(
    (one) => ids.includes(stripInstance(one.resource)) && one.role === "Promoted" && one.node !== node,
  );
}

/** A resource that does not move is a failure, unless it was stopped on purpose: then the move counts from its next start on. */
function heldText(cib: Element, { resource, node, goal }: MoveWish): string | CliFailure {
  const report = reportOn(cib, Math.floor(Date.now() / 1000), { resource, node });
  const [instance] = report.instances;
  const [there] = instance?.nodes ?? [];
  const [first] = instance?.because ?? [];
  if (first?.code === "target-role") return `"${resource}" is stopped. The move counts when it is started again.`;
  const cause = (goal === "absent" ? undefined : there?.excluded) ?? first;
  const because = cause === undefined ? "" : `, because ${cause.text}`;
  const change = there?.changes.find((one) => one.goal === goal)?.change;
  const commands = (change?.parts ?? []).map(({ command, text }) => command ?? text);
  const next = commands.length === 0 ? "" : ` This would let it: ${commands.join("; ")}.`;
  const what = goal === "absent" ? `does not leave ${node}` : `does not move to ${node}`;
  const text = `"${resource}" ${what}${because}.${next} The move stays in force until "systole resource clear ${resource}".`;
  return new CliFailure("held", EXIT.failed, text);
}

/** The wish behind the words of the command line; undefined when nobody can tell which node is meant. */
export function moveMeant(
  cib: Element,
  resource: string,
  { to, from, promoted = false }: { readonly to?: string; readonly from?: string; readonly promoted?: boolean },
): MoveWish | undefined {
  if (to !== undefined) {
    const node = findAnyNode(cib, to);
    return "refused" in node
      ? undefined
      : { resource, node: node.name, goal: promoted ? "promoted" : "runs", promoted };
  }
  const left = from === undefined ? onlyNodeOf(cib, resource, promoted) : findAnyNode(cib, from);
  return "refused" in left ? undefined : { resource, node: left.name, goal: "absent", promoted };
}
