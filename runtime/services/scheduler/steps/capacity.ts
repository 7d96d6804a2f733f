// Blocks the starts that would overfill a node. Placement counts on the capacity of the instances that it moves away.
// If one of those cannot stop, the instances that were to take its room have to wait.

import { append } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import { take } from "../place/nodes.ts";
import type { Placement } from "../place/placement.ts";
import { isContent } from "../place/rows.ts";
import type { Ground, Path } from "./step.ts";

/** The starts that do not fit beside what stays on their node. Those that were placed first have precedence. */
export function overbookings({ definitions }: Cluster, { sequence }: Placement, paths: readonly Path[]): Ground[] {
  if (definitions.properties.placement === "default") return [];

  const residents = new Map<Node, Instance[]>();
  const newcomers = new Map<Node, Instance[]>();
  for (const instance of sequence) {
    const node = paths[instance.index]?.node;
    if (node === undefined || isContent(instance)) continue;
    append(instance.active.some((fact) => fact.node === node) ? residents : newcomers, node, instance);
  }

  const findings: Ground[] = [];
  for (const [node, arriving] of newcomers) {
    const free = new Map(node.capacity);
    for (const resident of residents.get(node) ?? []) take(free, resident);

    for (const instance of arriving) {
      const fits = [...instance.primitive.utilization].every(
        ([name, amount]) => amount <= Math.max(0, free.get(name) ?? 0),
      );
      if (fits) take(free, instance);
      else findings.push({ instance, claim: "no new start", premise: { kind: "full", node } });
    }
  }
  return findings;
}
