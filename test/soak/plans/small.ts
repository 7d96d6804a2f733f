// Every cluster of two nodes, up to three resources and up to two constraints, from the vocabulary below.

import { resourceLines, type Sketch } from "./sketch.ts";

const NODES = ["n1", "n2"];
const IDS = ["a", "b", "c"];
const MAX_CONSTRAINTS = 2;

/** Each primitive needs one cpu, and each node has two. */
const SETTINGS = [
  ["property placement-strategy=default", "resource-default resource-stickiness=0"],
  ["property placement-strategy=utilization", "resource-default resource-stickiness=100"],
];

/** They are configured in this order. */
const RESOURCES: readonly Sketch[] = [
  { members: [{ states: {} }] },
  { members: [{ states: { n1: "runs" } }] },
  { members: [{ states: { n2: "runs" } }] },
  { members: [{ states: { n1: "crashed" } }] },
  { members: [{ states: { n1: "blocked" } }] },
  { members: [{ states: { n1: "runs" }, meta: "is-managed=false" }] },
  { members: [{ states: { n1: "runs" } }, { states: {} }] },
  { members: [{ states: { n1: "runs" } }, { states: { n1: "blocked" } }] },
  { members: [{ states: { n1: "runs" } }], clone: "interleave=true" },
  { members: [{ states: { n1: "runs", n2: "runs" } }], clone: "" },
  { members: [{ states: { n1: "crashed", n2: "runs" } }], clone: "" },
  { members: [{ states: { n1: "promoted", n2: "runs" } }], clone: "", scores: [5, 10] },
];

/** What depends on a promotable clone depends on its promoted role. */
function constraintsAmong(sketches: readonly Sketch[]): string[] {
  const ids = IDS.slice(0, sketches.length);
  return ids.flatMap((id, index) => {
    const isPromotable = sketches[index]?.scores !== undefined;
    const role = isPromotable ? "with-rsc-role=Promoted" : "";
    const relationsOf = (dependent: string) => [
      `order ${id} then ${dependent} ${isPromotable ? "first-action=promote then-action=start" : ""}`,
      `colocate ${dependent} with ${id} INFINITY ${role}`,
      `colocate ${dependent} with ${id} -INFINITY ${role}`,
    ];
    return [`location ${id} on n2 INFINITY`, ...ids.filter((other) => other !== id).flatMap(relationsOf)];
  });
}

/** Every choice of up to `count` items, in their order. */
function* choices<Item>(items: readonly Item[], count: number, mayRepeat: boolean): Generator<Item[]> {
  yield [];
  if (count === 0) return;

  for (const [index, item] of items.entries())
    for (const rest of choices(items.slice(mayRepeat ? index : index + 1), count - 1, mayRepeat)) yield [item, ...rest];
}

export function* smallClusters(): Generator<string[]> {
  const site = ["property stonith-enabled=false", ...NODES.map((node) => `node ${node} utilization cpu=2`)];
  for (const sketches of choices(RESOURCES, IDS.length, true)) {
    const resources = sketches.flatMap((sketch, index) => resourceLines(`${IDS[index]}`, sketch, NODES));
    for (const constraints of choices(constraintsAmong(sketches), MAX_CONSTRAINTS, false))
      for (const settings of SETTINGS) yield [...site, ...settings, ...resources, ...constraints];
  }
}
