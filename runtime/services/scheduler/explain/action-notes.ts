// Records which constraint each ordering comes from, and which action made another required or unrunnable, so that an action can be traced to its root cause.

import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { hasFlag } from "../action/action.ts";
import { type Action, type ActionRecorder, Flag, type Ordering, type Resource, Variant } from "../state/state.ts";
import { contains } from "../state/tree.ts";

const MAX_VISITED = 200;

export type Effect = "needed" | "impossible";

interface Note {
  readonly effect: Effect;
  readonly from: Action;
  /** Set for a colocation. */
  readonly constraint?: string;
}

/** The action that made another one required or unrunnable. */
export interface Origin {
  /** An action of another resource, or of a node. */
  readonly from: Action;
  readonly effect: Effect;
  /** Ids of the constraints on the way, nearest first. */
  readonly constraints: readonly string[];
  readonly colocated: boolean;
}

interface OrderNote {
  readonly constraint: string;
  readonly firstKey: string | undefined;
  readonly thenKey: string | undefined;
}

const ORIGINAL: Readonly<Record<string, string>> = {
  running: "start",
  stopped: "stop",
  promoted: "promote",
  demoted: "demote",
  migrate_to: "stop",
  migrate_from: "start",
};

/** Maps a pseudo-action's task to its operation. The halves of a migration count as stop and start. */
export function plainTask(task: string): string {
  return ORIGINAL[task] ?? task;
}

export class ActionNotes implements ActionRecorder {
  readonly #notes = new Map<Action, Note[]>();
  readonly #orders = new Map<string, OrderNote[]>();
  /** "One or more" pseudo-actions, with their constraints. */
  readonly #pseudoActions = new Map<Action, string>();
  #reading: string | undefined;
  readonly #colocations = new Set<string>();

  setConstraint(constraint: Element | undefined): void {
    this.#reading = constraint?.attributes["id"];
    if (this.#reading !== undefined && constraint?.name === "rsc_colocation") this.#colocations.add(this.#reading);
  }

  get constraint(): string | undefined {
    return this.#reading;
  }

  kindOf(constraint: string): "order" | "colocation" {
    return this.#colocations.has(constraint) ? "colocation" : "order";
  }

  /** The actions of any resource that make this one unrunnable. */
  blockers(action: Action): Action[] {
    return (this.#notes.get(action) ?? []).filter(({ effect }) => effect === "impossible").map(({ from }) => from);
  }

  ordered({ firstResource, firstKey, firstAction, thenResource, thenKey, thenAction }: Ordering): void {
    const constraint = this.#reading;
    if (constraint === undefined) return;
    if (firstAction !== undefined && firstResource === undefined) this.#pseudoActions.set(firstAction, constraint);
    if (thenAction !== undefined && thenResource === undefined) this.#pseudoActions.set(thenAction, constraint);
    if (firstResource === undefined || thenResource === undefined) return;
    const key = `${firstResource.serial} ${thenResource.serial}`;
    const list = this.#orders.get(key) ?? [];
    list.push({ constraint, firstKey, thenKey });
    this.#orders.set(key, list);
  }

  follows(action: Action, effect: Effect, from: Action, constraint?: string): void {
    const list = this.#notes.get(action) ?? [];
    if (list.some((note) => note.from === from && note.effect === effect)) return;
    list.push({ effect, from, ...given({ constraint }) });
    this.#notes.set(action, list);
  }

  /** Ids of the ordering constraints between two actions or their ancestors, in either direction. */
  constraintsBetween(one: Action, other: Action): string[] {
    const [point, pointThen] = [this.#pseudoActions.get(one), this.#pseudoActions.get(other)];
    if (point !== undefined || pointThen !== undefined) return [point ?? pointThen ?? ""];
    const [exact, loose] = [new Set<string>(), new Set<string>()];
    for (const first of layers(one.resource)) {
      for (const then of layers(other.resource)) {
        if (first === then) continue;
        this.#collect(first, then, one, other, exact, loose);
        this.#collect(then, first, other, one, exact, loose);
      }
    }
    return [...(exact.size > 0 ? exact : loose)];
  }

  #collect(first: Resource, then: Resource, one: Action, other: Action, exact: Set<string>, loose: Set<string>): void {
    for (const order of this.#orders.get(`${first.serial} ${then.serial}`) ?? []) {
      const same =
        plainTask(order.firstKey ?? "") === plainTask(one.task) &&
        plainTask(order.thenKey ?? "") === plainTask(other.task);
      (same ? exact : loose).add(order.constraint);
    }
  }

  /** The nearest action of another resource, or of a node, that made this one required or unrunnable. */
  originOf(action: Action, effect: Effect): Origin | undefined {
    const waiting: { readonly action: Action; readonly constraints: readonly string[] }[] = [
      { action, constraints: [] },
    ];
    const visited = new Set<Action>([action]);
    for (let next = waiting.shift(); next !== undefined && visited.size < MAX_VISITED; next = waiting.shift()) {
      for (const note of this.#before(next.action, effect, action)) {
        const between =
          note.constraint === undefined ? this.constraintsBetween(note.from, next.action) : [note.constraint];
        const constraints = [...next.constraints, ...between.filter((id) => !next?.constraints.includes(id))];
        if (isForeign(note.from, action)) {
          return { from: note.from, effect: note.effect, constraints, colocated: note.constraint !== undefined };
        }
        if (visited.has(note.from)) continue;
        visited.add(note.from);
        waiting.push({ action: note.from, constraints });
      }
    }
    return undefined;
  }

  /** An action's recorded causes. Otherwise a collective's member actions, or a pseudo-action's inputs. */
  #before(action: Action, effect: Effect, origin: Action): Note[] {
    const noted = (this.#notes.get(action) ?? []).filter((note) => note.effect === effect);
    const { resource } = action;
    if (noted.length > 0) return noted;
    const open = (other: Action) =>
      effect === "impossible" ? !hasFlag(other, Flag.Runnable) : !hasFlag(other, Flag.Optional);
    if (resource === undefined) {
      return action.inputs.filter(({ first }) => open(first)).map(({ first }) => ({ effect, from: first }));
    }
    if (resource.variant === Variant.Primitive) return [];
    const task = plainTask(action.task);
    return partsOf(resource)
      .flatMap((part) => part.actions.filter((other) => plainTask(other.task) === task && other.intervalMs === 0))
      .filter((other) => other !== action && other.resource !== origin.resource && open(other))
      .map((from) => ({ effect, from }));
  }
}

export function partsOf(resource: Resource): Resource[] {
  if (resource.bundle !== undefined) {
    return resource.bundle.replicas.flatMap(({ container, child, ip, remote }) =>
      [container, child, ip, remote].filter((part) => part !== undefined),
    );
  }
  return resource.children;
}

/** A resource and its ancestors, innermost first. */
export function layers(resource: Resource | undefined): Resource[] {
  const list: Resource[] = [];
  for (let part = resource; part !== undefined; part = part.parent) list.push(part);
  return list;
}

/** True unless `from` belongs to the queried resource or one of its ancestors. */
function isForeign(from: Action, queried: Action): boolean {
  if (from.resource === undefined) return from.task === "stonith" || from.task === "do_shutdown";
  return (
    queried.resource !== undefined && from.resource !== queried.resource && !contains(from.resource, queried.resource)
  );
}

/** The first primitive action with this effect behind a collective's action. */
export function primitiveAction(action: Action, effect: Effect): Action {
  const { resource } = action;
  if (resource === undefined || resource.variant === Variant.Primitive) return action;
  const task = plainTask(action.task);
  for (const part of partsOf(resource)) {
    for (const other of part.actions) {
      if (plainTask(other.task) !== task || other.intervalMs !== 0) continue;
      const open = effect === "impossible" ? !hasFlag(other, Flag.Runnable) : !hasFlag(other, Flag.Optional);
      if (open) return primitiveAction(other, effect);
    }
  }
  return action;
}
