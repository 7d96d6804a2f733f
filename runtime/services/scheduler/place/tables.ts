// The tables of final scores and of utilization, as `simulate` shows them.

import type { Cluster } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { CapacityLine, ScoreLine } from "../result.ts";
import type { Placement } from "./placement.ts";

export function scoreLines({ nodes }: Cluster, { assignments, sequence }: Placement): ScoreLine[] {
  const lines: ScoreLine[] = [];
  for (const { id: resource, index } of sequence) {
    const scores = assignments[index]?.scores ?? [];
    for (const node of nodes)
      lines.push({ step: "primitive", resource, node: node.name, score: scores[node.index] ?? 0 });
  }

  for (const { id: resource, index } of sequence) {
    const { node, promotion } = assignments[index] ?? {};
    if (node === undefined || promotion === undefined) continue;
    lines.push({ step: "promotion", resource, node: node.name, score: promotion.score });
  }
  return lines;
}

export function capacityLines({ nodes }: Cluster, { assignments, sequence }: Placement): CapacityLine[] {
  const free = nodes.map(({ capacity }) => new Map(capacity));
  const use = ({ id, index, primitive }: Instance): CapacityLine[] => {
    const node = assignments[index]?.node;
    const left = node && free[node.index];
    if (node === undefined || left === undefined) return [];

    for (const [name, amount] of left) left.set(name, amount - (primitive.utilization.get(name) ?? 0));
    return [{ step: "used", resource: id, node: node.name, amounts: amountsOf(primitive.utilization) }];
  };

  return [
    ...nodes.map(
      ({ name, capacity }): CapacityLine => ({ step: "original", node: name, amounts: amountsOf(capacity) }),
    ),
    ...sequence.flatMap(use),
    ...nodes.map(
      ({ name, index }): CapacityLine => ({ step: "remaining", node: name, amounts: amountsOf(free[index]) }),
    ),
  ];
}

function amountsOf(amounts: ReadonlyMap<string, number> | undefined): CapacityLine["amounts"] {
  return [...(amounts ?? [])].map(([name, amount]) => [name, String(amount)]);
}
