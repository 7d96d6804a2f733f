// The bans that keep a resource off a node which it has got fenced twice in a row (model/records/fence-loops.ts). They
// decide only where it starts: a copy that is found there is not stopped for them.

import { fenceSeries, isLoop } from "../../../model/records/fence-loops.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { Term } from "./placement.ts";
import { ban } from "./terms.ts";

export function fenceLoopBans({ definitions, instances, nodes }: Cluster): [Instance, Term][] {
  return fenceSeries(definitions.cib)
    .filter(isLoop)
    .flatMap((loop) => {
      const node = nodes.find(({ name }) => name === loop.node);
      if (node === undefined) return [];

      return instances
        .filter(({ primitive }) => primitive.id === loop.resource)
        .filter(({ active }) => !active.some((fact) => fact.node === node && fact.failed === undefined))
        .map((instance): [Instance, Term] => [instance, ban([node], { kind: "fence-loop", instance, node })]);
    });
}
