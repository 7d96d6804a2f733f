// Completions: the remaining actions of a half-finished live migration, which the plan would otherwise break off with a
// stop on its target. The controller runs them first, and then plans again.
//
// These actions follow from the history, so a new coordinator finds them too. They are not verified, because they must
// run even on a target that is banned by now: the resource is there already.

import { flatMap } from "../../../kernel/objects.ts";
import type { GraphAction } from "../../transition.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Migration, Node } from "../observe/state.ts";
import type { Placement } from "../place/placement.ts";
import type { RoleStep, Steps } from "../steps/step.ts";
import { InstanceActions } from "./instance-actions.ts";

/** The actions of each migration, in order. Their ids begin at `firstId`. */
export function completionsOf(cluster: Cluster, placement: Placement, steps: Steps, firstId: number): GraphAction[][] {
  const actions = new InstanceActions(cluster, placement, steps);
  let id = firstId;

  const migrating = cluster.instances.filter(({ migrations }) => migrations.length === 1);
  return flatMap(migrating, (instance) => {
    const [migration] = instance.migrations;
    if (migration === undefined || !canComplete(cluster, instance, migration)) return [];

    // What is to stay stopped gains nothing by arriving.
    const path = steps.paths[instance.index];
    const isBrokenOff = path?.steps.some(({ operation, node }) => operation === "stop" && node === migration.target);
    if (isBrokenOff !== true || path?.node === undefined) return [];

    return [remainingSteps(instance, migration).map((step) => actions.of(step, id++, []))];
  });
}

function canComplete({ quorate, distrusted }: Cluster, instance: Instance, migration: Migration): boolean {
  if (migration.kind !== "half-done" && migration.kind !== "source-not-stopped") return false;

  const ends = [migration.source, migration.target];
  const isSound = (node: Node) => node.presence === "online" && !node.maintenance && !distrusted.has(node);
  const isHealthy = instance.active.every(({ node, failed }) => failed === undefined && ends.includes(node));
  const mayMigrate = quorate && instance.primitive.settings.allowMigrate && instance.frozen === undefined;
  return mayMigrate && isHealthy && ends.every(isSound);
}

function remainingSteps(instance: Instance, migration: Migration): RoleStep[] {
  const why = { kind: "unfinished-migration", instance, migration } as const;
  const step = { kind: "role", instance, why, migration } as const;
  const stop: RoleStep = { operation: "stop", node: migration.source, ...step };
  return migration.kind === "half-done"
    ? [{ operation: "migrate_from", node: migration.target, ...step }, stop]
    : [stop];
}
