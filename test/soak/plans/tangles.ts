// Random clusters in trouble: scarce capacity, many constraints, blocked stops and unmanaged resources, in any state.

import type { Dice } from "./dice.ts";
import { type Member, resourceLines, type Sketch, type State } from "./sketch.ts";

export function randomTangle(dice: Dice): string[] {
  const nodes = Array.from({ length: dice.integer(2, 4) }, (_, index) => `n${index + 1}`);
  const ids = [..."abcdef"].slice(0, dice.integer(2, 6));
  const sketches = new Map(ids.map((id) => [id, sketchOf(dice, nodes)]));

  const nodeLine = (node: string) => {
    const state = node === "n1" ? "" : dice.maybe(0.15, "standby", "standby", "unclean", "maintenance");
    return `node ${node} ${state} utilization cpu=${dice.pick([3, 4, 6, 8, 16])}`;
  };
  return [
    ...nodes.map(nodeLine),
    dice.pick(["property stonith-enabled=false", "primitive power stonith:fence_dummy"]),
    `property placement-strategy=${dice.pick(["default", "default", "utilization", "balanced", "minimal"])}`,
    `property no-quorum-policy=${dice.pick(["stop", "freeze", "demote"])}`,
    dice.maybe(0.04, "cib have-quorum=0"),
    dice.maybe(0.8, `resource-default resource-stickiness=${dice.pick(["0", "1", "100", "100", "INFINITY"])}`),
    ...[...sketches].flatMap(([id, sketch]) => resourceLines(id, sketch, nodes)),
    ...Array.from({ length: dice.integer(1, 6) }, () => constraintsOf(dice, sketches, nodes)).flat(),
  ].filter(Boolean);
}

function sketchOf(dice: Dice, nodes: readonly string[]): Sketch {
  const isClone = dice.chance(0.4);
  const isPromotable = isClone && dice.chance(0.4);
  const hosts = (isClone ? nodes : [dice.pick(nodes)]).filter(() => dice.chance(0.8));
  const primary = isPromotable ? dice.pick(nodes) : undefined;

  const stateOn = (node: string): State => {
    if (dice.chance(0.2)) return dice.pick<State>(["stopped", "crashed", "blocked", "blocked", "changed"]);
    return node === primary ? "promoted" : "runs";
  };
  const settings = ["is-managed=false", "is-managed=false", "target-role=Stopped", "priority=5", "allow-migrate=true"];
  const member = (): Member => ({
    states: Object.fromEntries(hosts.map((node) => [node, stateOn(node)])),
    meta: dice.maybe(0.2, ...settings),
    cpu: dice.integer(0, 3),
  });

  const size = dice.chance(isClone ? 0.15 : 0.35) ? dice.integer(2, 3) : 1;
  const pool = `interleave=${dice.chance(0.5)} ${dice.maybe(0.4, "clone-max=2", "clone-max=2", "ordered=true", "notify=true")}`;
  return {
    members: Array.from({ length: size }, member),
    clone: isClone ? pool : undefined,
    scores: isPromotable ? nodes.map(() => dice.pick([5, 10, 100])) : undefined,
  };
}

function constraintsOf(dice: Dice, sketches: ReadonlyMap<string, Sketch>, nodes: readonly string[]): string[] {
  const first = dice.pick([...sketches.keys()]);
  const then = dice.pick([...sketches.keys()].filter((id) => id !== first));
  const namesRole = sketches.get(first)?.scores !== undefined && dice.chance(0.7);
  if (dice.chance(0.02)) return [`needs ${first} ticket site ${namesRole ? "rsc-role=Promoted" : ""}`];

  const score = dice.pick(["INFINITY", "-INFINITY", "-INFINITY", "200", "50", "-200"]);
  const role = namesRole ? "with-rsc-role=Promoted" : "";
  const order = `order ${first} then ${then} ${namesRole ? "first-action=promote then-action=start" : ""}`;
  return dice.pick([
    [`location ${first} on ${dice.pick(nodes)} ${dice.pick(["INFINITY", "200", "50", "-INFINITY"])}`],
    [`colocate ${then} with ${first} ${score} ${role}`],
    [`${order} ${dice.maybe(0.25, "kind=Optional", "symmetrical=false")}`],
    [order, `colocate ${then} with ${first} INFINITY ${role}`],
  ]);
}
