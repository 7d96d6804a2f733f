// Builds ordering constraints: `db before web`, `stop of web before stop of db symmetrical=false`.

import { type Element, element } from "../../kernel/cib/element.ts";
import { constraintText } from "../constraint-text.ts";
import { isTrue } from "../values/text.ts";
import type { Refused } from "./plan.ts";

/** In the order in which a restart performs them. */
export const ACTIONS = ["demote", "stop", "start", "promote"] as const;
export type Action = (typeof ACTIONS)[number];

export interface Step {
  readonly id: string;
  readonly action: Action;
}

/** Two actions, as indexes into ACTIONS. The inverse action has the index LAST minus that index. */
type Edge = readonly [first: number, next: number];
const SEQUENCE: readonly string[] = ACTIONS;
const LAST = ACTIONS.length - 1;

function edgeOf({ attributes }: Element): Edge {
  const { "first-action": first = "start", "then-action": next = first } = attributes;
  const place = (action: string): number => SEQUENCE.indexOf(action);
  return [place(first), place(next)];
}

const isDown = (place: number): boolean => place < ACTIONS.indexOf("start");

/**
 * Tells for each side of an ordering whether its action goes down (demote, stop) or up. Orderings of the same two
 * resources replace each other only if this is equal, so a stop ordering coexists with a start ordering.
 */
export function phaseOf(order: Element): string {
  return edgeOf(order).map(isDown).join();
}

/** The edges that an ordering creates from `resource` to the other resource. */
function edgesFrom(order: Element, resource: string | undefined): Edge[] {
  const [first, next] = edgeOf(order);
  if (order.attributes["first"] === resource) return [[first, next]];
  return isTrue(order.attributes["symmetrical"] ?? "true") ? [[LAST - next, LAST - first]] : [];
}

/**
 * Whether two orderings of the same two resources wait for each other during a restart. Each resource performs its
 * actions in the order of ACTIONS. So there is a cycle if one ordering leads from A to B, and the other leads from the
 * same or a later action of B back to the same or an earlier action of A.
 */
function formCycle(one: Element, other: Element): boolean {
  const ends = [one.attributes["first"], one.attributes["then"]];
  return ends.some((resource, at) =>
    edgesFrom(one, resource).some(([from, to]) =>
      edgesFrom(other, ends[1 - at]).some(([backFrom, backTo]) => to <= backFrom && backTo <= from),
    ),
  );
}

/** Builds the ordering, unless it forms a cycle with one of `others`. */
export function orderOf(
  first: Step,
  next: Step,
  isSymmetrical: boolean,
  others: readonly Element[],
): Element | Refused {
  const isUsual = first.action === "start" && next.action === "start";
  const label = ({ id, action }: Step): string => (isDown(ACTIONS.indexOf(action)) ? `${action}-${id}` : id);
  const created = element("rsc_order", {
    id: `${label(first)}-before-${label(next)}`,
    kind: "Mandatory",
    first: first.id,
    // biome-ignore lint/suspicious/noThenProperty: the attribute is called so in the CIB
    then: next.id,
    ...(!isUsual && { "first-action": first.action, "then-action": next.action }),
    ...(!isSymmetrical && { symmetrical: "false" }),
  });

  const isOrderedAs = ({ attributes }: Element, from: Step, to: Step): boolean =>
    attributes["first"] === from.id && attributes["then"] === to.id;
  const opposite = others.find(
    (other) =>
      (isOrderedAs(other, next, first) || (isOrderedAs(other, first, next) && phaseOf(other) !== phaseOf(created))) &&
      formCycle(created, other),
  );
  if (opposite === undefined) return created;

  const { id } = opposite.attributes;
  const remedy = isOrderedAs(opposite, next, first)
    ? "Remove that first"
    : "An order also holds in reverse, unless it ends with symmetrical=false. Add that to both, or remove it";
  const text = `The opposite is configured: ${constraintText(opposite)} (${id}). ${remedy}: systole constraint remove ${id}`;
  return { refused: text, code: "circle" };
}
