// The problems that the observed state has, whatever is planned.

import { flatMap } from "../../../kernel/objects.ts";
import { neverRun } from "../../../model/records/never-run.ts";
import { errorIn, warningIn } from "../define/problems.ts";
import type { PlanRemark } from "../result.ts";
import { hasStandbyAttribute, isFenceable, isHalted } from "./queries.ts";
import type { Fact, Instance, Observation } from "./state.ts";

export function problemsOf(observation: Observation): PlanRemark[] {
  return flatMap([missingDevice, multiplyActive, unfenceable, idleStandby], (find) => find(observation));
}

function missingDevice(observation: Observation): PlanRemark[] {
  if (!isHalted(observation) || observation.instances.length === 0) return [];

  const text =
    "Fencing is enabled but there is no fence device, so no resource is started. Configure a fence device, or set fencing-enabled=false if nothing is shared between nodes. Stateless services can use the unfenced mode: systole cluster unfenced on";
  return [{ severity: "error", code: "no-fence-device", text }];
}

/**
 * Whether the instance is the connection of a remote or guest node that has a recorded state. Several copies of it do
 * no harm, because the node's daemon obeys only the latest of its connections.
 */
function hasSingleOwner(instance: Instance, links: Observation["links"]): boolean {
  return [...links].some(([node, { connection }]) => connection === instance && node.state !== undefined);
}

/** Whether the resource really runs on the node. A mistyped resource fails on every node, without running on any. */
function isSeen({ failed }: Fact): boolean {
  return failed === undefined;
}

function multiplyActive({ instances, definitions, links }: Observation): PlanRemark[] {
  return instances
    .filter((instance) => instance.multiplyActive && !instance.removed && !hasSingleOwner(instance, links))
    .filter(({ primitive, active }) => !neverRun(definitions.cib).has(primitive.id) || active.filter(isSeen).length > 1)
    .map(({ id, active, primitive }) => {
      const nodes = active.map(({ node }) => node.name).join(", ");
      if (definitions.properties.unfenced) {
        const text = `"${id}" is active on several nodes (${nodes}), as after a partition in the unfenced mode. One keeps it.`;
        return { ...errorIn(id, "multiply-active", text), severity: "warning" };
      }
      const text = `"${id}" is active on several nodes (${nodes}), which can damage its data. The cluster applies multiple-active=${primitive.settings.multipleActive}. Find out what else starts it.`;
      return errorIn(id, "multiply-active", text);
    });
}

function unfenceable(observation: Observation): PlanRemark[] {
  const { canFence, definitions } = observation;
  const obstacle = definitions.properties.fencingEnabled ? "There is no fence device" : "Fencing is disabled";
  return [...observation.distrusted.keys()]
    .filter((node) => node.kind !== "guest" && !isFenceable(observation, node))
    .map(({ id, name }) => {
      const remedy = canFence
        ? "Only a partition with quorum may fence: bring back the missing nodes."
        : `${obstacle}. Make sure that the node is off, then run "systole fence confirm ${name}".`;
      const text = `Node "${name}" is unclean and cannot be fenced, so its resources are not recovered. ${remedy}`;
      return warningIn(id, "unclean-not-fenced", text);
    });
}

function idleStandby({ nodes }: Observation): PlanRemark[] {
  return nodes
    .filter((node) => node.standby === undefined && hasStandbyAttribute(node))
    .map(({ id, name }) => {
      const text = `Node "${name}" belongs to a bundle, so its standby attribute has no effect. Ban the bundle from the node of its container instead.`;
      return warningIn(id, "standby-ignored", text);
    });
}
