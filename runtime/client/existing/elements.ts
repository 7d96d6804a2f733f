// Compares the resources and groups of the configuration with a request to create them.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { literalValue } from "../../model/cib/attribute-sets.ts";
import { idOf } from "../../model/cib/elements.ts";
import { agentOf, isClone, primitiveIds, writtenOperations } from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { onlyNodes } from "../../model/constraint-text.ts";
import type { GroupPlace, NewResource } from "../../model/edits/create.ts";
import type { OperationSpec } from "../../model/edits/operation-syntax.ts";
import { type EditPlan, findAnyNode, plan, resourcePlaces } from "../../model/edits/plan.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { isTrue } from "../../model/values/text.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { orThrow } from "../../os/errors.ts";
import { type Matches, requireSame } from "./compare.ts";

const SETS = { parameter: "instance_attributes", "meta attribute": "meta_attributes" };

/** Compares requested parameters or meta attributes with their values in the first of `owners` that sets each. */
export function pairMatches(
  kind: keyof typeof SETS,
  pairs: NewResource["params"],
  owners: readonly Element[],
): Matches {
  const read = (name: string) => owners.flatMap((owner) => literalValue(owner, SETS[kind], name) ?? [])[0];
  return Object.fromEntries(pairs.map(([name, value]) => [`${kind} ${name}`, read(name) === value]));
}

/**
 * An empty plan if the resource exists as requested, undefined if it is missing; throws if it differs. `monitor` is the
 * interval that the request states, without the default.
 */
export function existingResource(cib: Element, request: NewResource, monitor?: string | false): EditPlan | undefined {
  const { id, agent, params, meta, group, clone, on } = request;
  const place = resourcePlaces(cib).get(id);
  if (place === undefined) return undefined;

  const { element: config, parents } = place;
  const owners = [config, ...parents.toReversed()];
  const isPromotable = isTrue(literalValue(parents.find(isClone), "meta_attributes", "promotable"));
  // The target role is only the initial state: every start and stop changes it.
  const settings = meta.filter(([name]) => name !== "target-role");
  const matches = {
    agent: agentOf({ config }) === agentOf({ config: element("primitive", agent) }),
    ...pairMatches("parameter", params, [config]),
    ...pairMatches("meta attribute", settings, owners),
    operations: hasOperations(writtenOperations(config), request, monitor),
    group: group === undefined || hasMembers(cib, group, [id]),
    clone: clone === undefined || (parents.some(isClone) && isPromotable === (clone === "promotable")),
    nodes: on.length === 0 || owners.some((owner) => isRestrictedTo(cib, idOf(owner), on)),
  };
  return plan([], requireSame(`"${id}"`, matches, `"systole resource show ${id}" shows its configuration.`));
}

function hasOperations(present: readonly Element[], request: NewResource, monitor?: string | false): boolean {
  const { operations = [], agent } = request;
  const has = (spec: OperationSpec) => present.some((operation) => isOperation(operation, spec));
  if (!operations.every(has)) return false;

  const isOverridden = operations.some(({ name, options }) => name === "monitor" && "interval" in options);
  if (monitor === undefined || isOverridden || agent["type"] === WATCHDOG) return true;
  if (monitor === false) return !has({ name: "monitor", options: {} });
  return has({ name: "monitor", options: { interval: monitor } });
}

function isOperation(operation: Element, { name, options }: OperationSpec): boolean {
  return Object.entries({ ...options, name }).every(([option, stated]) => {
    const value = operation.attributes[option] ?? literalValue(operation, "instance_attributes", option);
    const isDuration = option === "interval" || option === "timeout";
    return stated === "" || (isDuration ? parseIntervalMs(value) === parseIntervalMs(stated) : value === stated);
  });
}

function isRestrictedTo(cib: Element, id: string, nodes: readonly string[]): boolean {
  const names = new Set(nodes.map((node) => orThrow(findAnyNode(cib, node)).name));
  const locations = childrenNamed(configSection(cib, "constraints"), "rsc_location");
  return locations.some(
    (location) => location.attributes["rsc"] === id && onlyNodes(location)?.join(" ") === [...names].join(" "),
  );
}

/** Undefined if none of the resources is in the group. */
export function existingGroup(cib: Element, group: GroupPlace, ids: readonly string[]): EditPlan | undefined {
  if (!ids.some((id) => hasMembers(cib, { id: group.id }, [id]))) return undefined;

  const matches = { "members or their order": hasMembers(cib, group, ids) };
  return plan([], requireSame(`The group "${group.id}"`, matches, `"systole resource show ${group.id}" lists them.`));
}

/** Whether the group has these members in this order. Further members may lie between them. */
function hasMembers(cib: Element, { id, before, after }: GroupPlace, ids: readonly string[]): boolean {
  const group = resourcePlaces(cib).get(id)?.element;
  const stated = new Set([after ?? [], ids, before ?? []].flat());
  const present = group?.name === "group" ? primitiveIds(group).filter((member) => stated.has(member)) : [];
  return present.join() === [...stated].join();
}
