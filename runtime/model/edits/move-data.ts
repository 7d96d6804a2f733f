// The moves that would separate a service from its data (records/data-bindings.ts): refuses them, or records that the
// operator accepts the loss.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { idOf } from "../cib/elements.ts";
import type { Moment } from "../cib/moment.ts";
import { baseId, primitiveIds } from "../cib/resources.ts";
import { prerequisitesOf } from "../dependencies.ts";
import {
  bindingEdit,
  bindingText,
  boundOnlyTo,
  boundServices,
  type DataBinding,
  recordedBindings,
  releaseText,
} from "../records/data-bindings.ts";
import { type MoveOptions, moveConstraint, moveEdits, onlyNodeOf } from "./move.ts";
import { type EditResult, findAnyNode, findResource, withCautions } from "./plan.ts";

export interface DataMoveOptions extends MoveOptions {
  readonly acceptLoss?: boolean;
}

/** Like `moveEdits`, for a move that may take a service with local data along. */
export function dataMoveEdits(cib: Element, id: string, options: DataMoveOptions, moment: Moment): EditResult {
  const move = moveEdits(cib, id, options);
  if ("refused" in move || recordedBindings(cib).size === 0) return move;

  const named = options.to ?? options.from;
  const node = named === undefined ? onlyNodeOf(cib, id, options.promoted === true) : findAnyNode(cib, named);
  const place = findResource(cib, id);
  if ("refused" in node) return node;
  if ("refused" in place) return place;

  const to = options.to === undefined ? undefined : node.name;
  const isCarried = carriedBy(cib, primitiveIds(place.element));
  const lackedByTarget = (target: string) =>
    [...boundServices(cib, moment).values()].filter(({ lacking }) => lacking.includes(target));
  const bound = to === undefined ? boundOnlyTo(cib, moment, node.name) : lackedByTarget(to);
  const stranded = bound.filter((one) => isCarried(one.id));
  const [first] = stranded;
  if (options.acceptLoss !== true) {
    if (first === undefined) return move;
    const refused = `"${id}" was not moved: ${first.id} ${bindingText(first)}, which ${to ?? "every other node"} lacks. ${releaseText(first, to, id)}`;
    return { refused, code: "refused" };
  }

  // The acceptance also covers a target that has yet to find that it lacks the data.
  const constraint = idOf(moveConstraint(idOf(place.element), node.name, to ? "INFINITY" : "-INFINITY", options));
  const accepted = { constraint, ...given({ to }) };
  const isTakenAway = ({ node: home, lacking }: DataBinding): boolean =>
    to === undefined ? home === node.name : to !== home || lacking.includes(to);
  const edits = [...recordedBindings(cib)]
    .filter(([one, binding]) => binding.deleted === undefined && isCarried(one) && isTakenAway(binding))
    .map(([one, binding]) => bindingEdit(cib, one, { ...binding, accepted }));
  const losses = stranded.map((one) => `${one.id} starts without its data, which is left on ${one.node}.`);
  return withCautions({ ...move, edits: [...move.edits, ...edits] }, losses);
}

/** Tests whether a service has to be on one node with any of the `moved` primitives. */
function carriedBy(cib: Element, moved: readonly string[]): (id: string) => boolean {
  const withAnchors = (id: string) => [id, ...prerequisitesOf(cib, id, "anchors")];
  const isSingle = (id: string): boolean => {
    const place = findResource(cib, id);
    return !("refused" in place) && place.parents.every(({ name }) => name === "group");
  };
  // A clone runs everywhere, so it does not tie its dependents to each other.
  const anchors = new Set([...moved, ...moved.flatMap(withAnchors).filter(isSingle)]);
  return (id) => withAnchors(baseId(id)).some((anchor) => anchors.has(anchor));
}
