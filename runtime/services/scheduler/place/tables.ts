// The tables of final scores and of utilization, as `simulate` shows them.

import type { Cluster } from "../compile/cluster.ts";
import type { CapacityLine, ScoreLine } from "../result.ts";
import { take } from "./nodes.ts";
import type { Placement } from "./placement.ts";
import { NO_SCORES, scoreIn } from "./scores.ts";

export function scoreLines({ nodes }: Cluster, { assignments, sequence }: Placement): ScoreLine[] {
  const lines: ScoreLine[] = [];
  for (const { id: resource, index } of sequence) {
    const scores = assignments[index]?.scores ?? NO_SCORES;
    for (const node of nodes)
      lines.push({ step: "primitive", resource, node: node.name, score: scoreIn(scores, node) });
  }

  for (const { id: resource, index } of sequence) {
    const { node, promotion } = assignments[index] ?? {};
    if (node === undefined || promotion === undefined) continue;
    lines.push({ step: "promotion", resource, node: node.name, score: promotion.score });
  }
  return lines;
}

export function capacityLines({ nodes }: Cluster, { assignments, sequence }: Placement): CapacityLine[] {
  const free = new Map(nodes.map((node) => [node, new Map(node.capacity)]));
  const freeLines = (step: CapacityLine["step"]) =>
    [...free].map(([{ name }, amounts]): CapacityLine => ({ step, node: name, amounts: amountsOf(amounts) }));

  const lines = freeLines("original");
  for (const instance of sequence) {
    const { id, index, primitive } = instance;
    const node = assignments[index]?.node;
    const left = node && free.get(node);
    if (node === undefined || left === undefined) continue;

    take(left, instance);
    lines.push({ step: "used", resource: id, node: node.name, amounts: amountsOf(primitive.utilization) });
  }
  return [...lines, ...freeLines("remaining")];
}

function amountsOf(amounts: ReadonlyMap<string, number>): CapacityLine["amounts"] {
  return [...amounts].map(([name, amount]) => [name, String(amount)]);
}
