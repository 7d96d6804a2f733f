// The unfenced mode, in which every partition runs the services and no node is fenced: which configurations the mode
// allows, and the edits that switch it on and off. The reasons are in runtime/kernel/quorum/README.md.

import type { Element } from "../kernel/cib/element.ts";
import { configurationAt } from "./cib/configuration.ts";
import { lastWritten } from "./cib/moment.ts";
import { propertiesOf, propertyNames } from "./cib/properties.ts";
import { remoteNodes } from "./cib/remote-nodes.ts";
import { agentOf, type ConfiguredResource, fenceDevicesOf, isDisabled, readPrimitives } from "./cib/resources.ts";
import { constraintsOf } from "./cib/sections.ts";
import { FORCE, UNFENCED, unfencedMode } from "./cib/unfenced-mode.ts";
import { propertiesEdits } from "./edits/options.ts";
import { type EditResult, plan, withCautions } from "./edits/plan.ts";
import { traitsOf } from "./plugins/traits.ts";
import { isTrue, parseBoolean } from "./values/text.ts";

export { isUnfenced, UNFENCED, unfencedMode } from "./cib/unfenced-mode.ts";

export const STATELESS = "stateless";

function isStateless(primitive: ConfiguredResource, cib: Element): boolean {
  if (primitive.config.attributes["class"] === "stonith") return true;
  return parseBoolean(primitive.meta.get(STATELESS)) ?? traitsOf(agentOf(primitive), cib).stateless === true;
}

/**
 * The ids of the primitives that are stateless neither by their meta attribute, which is inherited, nor by their agent.
 */
export function statefulResources(cib: Element): string[] {
  return readPrimitives(configurationAt(cib, lastWritten(cib)))
    .filter((primitive) => !isStateless(primitive, cib))
    .map(({ id }) => id);
}

function enabledFencingProperties(cib: Element): string[] {
  const { values } = propertiesOf(cib, lastWritten(cib));
  return propertyNames("stonith-enabled").filter((name) => isTrue(values.get(name)));
}

function ticketConstraints(cib: Element): string[] {
  return constraintsOf(cib).flatMap(({ name, attributes }) => (name === "rsc_ticket" ? (attributes["id"] ?? "") : []));
}

function remoteNodeLabels(cib: Element): string[] {
  return [...remoteNodes(cib).values()].map(({ kind, name, bundle }) =>
    bundle === undefined ? `The ${kind} node ${name}` : `The primitive in the bundle ${bundle}`,
  );
}

/**
 * The reason why a configuration does not fit the unfenced mode. Undefined if it fits, or if the mode is off. An
 * obstacle that `previous` had in the same mode is tolerated, so that it can be repaired step by step.
 */
export function unfencedObstacle(cib: Element, previous?: Element): string | undefined {
  const mode = unfencedMode(cib);
  if (mode === "off") return undefined;
  const added = (find: (cib: Element) => string[]): string[] => {
    const known = new Set(previous !== undefined && unfencedMode(previous) === mode ? find(previous) : []);
    return find(cib).filter((one) => !known.has(one));
  };

  const [fencing] = added(enabledFencingProperties);
  if (fencing !== undefined)
    return `${fencing} is true, but the unfenced mode fences no node. To get fencing: systole cluster unfenced off`;

  const [ticket] = added(ticketConstraints);
  if (ticket !== undefined)
    return `The constraint "${ticket}" needs a ticket, and the unfenced mode cannot revoke one on a node that is cut off. Delete the constraint, or use fencing.`;

  const [node] = added(remoteNodeLabels);
  if (node !== undefined)
    return `${node} cannot be used in the unfenced mode: both sides of a partition would control it. Remove it, or use fencing.`;

  const stateful = mode === "forced" ? [] : added(statefulResources);
  if (stateful.length === 0) return undefined;
  return `${formatStateful(stateful)} If that does no harm, set the meta attribute ${STATELESS}=true. Otherwise use fencing, or accept the risk: systole cluster unfenced on --force`;
}

/** The status warning for stateful resources in the unfenced mode, as after `--force`. */
export function statefulWarnings(cib: Element): string[] {
  const stateful = unfencedMode(cib) === "off" ? [] : statefulResources(cib);
  return stateful.length === 0 ? [] : [formatStateful(stateful)];
}

export function formatStateful(ids: readonly string[]): string {
  const [verb, subject] = ids.length === 1 ? ["is", "it"] : ["are", "each"];
  return `${ids.join(", ")} ${verb} not declared stateless, and in the unfenced mode ${subject} can run on several nodes at once, which destroys shared or replicated data.`;
}

/**
 * Switches the mode on or off. The coordinator checks the result (`unfencedObstacle`). With `force`, the mode allows
 * stateful resources, also those that are added later.
 */
export function unfencedEdits(cib: Element, wanted: boolean, { force = false } = {}): EditResult {
  return wanted ? onEdits(cib, force) : offEdits(cib);
}

function onEdits(cib: Element, force: boolean): EditResult {
  const edited = propertiesEdits(cib, { [UNFENCED]: force ? FORCE : "true", "stonith-enabled": "false" });
  if ("refused" in edited) return edited;

  const summary =
    edited.edits.length === 0
      ? "The cluster is already in the unfenced mode."
      : "The cluster is now in the unfenced mode: a node that is alone runs all services, and so does each side of a partition.";
  const stateful = force ? statefulResources(cib) : [];
  return withCautions(plan(edited.edits, summary), stateful.length === 0 ? [] : [formatStateful(stateful)]);
}

function offEdits(cib: Element): EditResult {
  if (unfencedMode(cib) === "off") return plan([], "The cluster is not in the unfenced mode.");

  // Without a device, enabled fencing would let nothing start.
  const hasDevice = fenceDevicesOf(configurationAt(cib, lastWritten(cib))).some((device) => !isDisabled(device));
  const edited = propertiesEdits(cib, { [UNFENCED]: "", "stonith-enabled": `${hasDevice}` });
  if ("refused" in edited) return edited;

  if (hasDevice) return plan(edited.edits, "The unfenced mode is off, and fencing is enabled.");
  return withCautions(plan(edited.edits, "The unfenced mode is off."), [
    "Fencing stays disabled, because there is no fence device. Only a partition with quorum takes over services.",
  ]);
}
