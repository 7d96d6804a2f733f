// Realistic clusters: nodes, options, fencing, a few stacks of services, and the constraints between them.

import type { Dice } from "./dice.ts";
import { RECIPES, type Site } from "./stacks.ts";

export interface Blueprint {
  /** In the notation of golden/scheduler/cib-text.ts. */
  readonly lines: readonly string[];
  readonly nodes: readonly string[];
  /** The resource at the top of each stack. */
  readonly services: readonly string[];
}

export const TICKET = "site";

export function randomCluster(dice: Dice): Blueprint {
  const size = dice.chance(0.94) ? dice.pick([2, 2, 2, 2, 3, 3, 3, 4, 5]) : dice.integer(6, 16);
  const nodes = Array.from({ length: size }, (_, index) => `n${index + 1}`);
  const site = { dice, nodes, hasCapacities: dice.chance(0.15) };

  const count = dice.pick([1, 1, 2, 2, 3, 4, 5]);
  const stacks = Array.from({ length: count }, (_, index) => dice.pick(RECIPES)(site, `s${index + 1}`));
  const services = stacks.map(({ top }) => top);

  const lines = [
    ...nodes.map((node) => nodeLine(site, node)),
    ...options(site),
    ...fencing(site),
    ...stacks.flatMap((stack) => stack.lines),
    ...services.flatMap((service, index) => preferences(site, service, services.slice(0, index))),
    ...(dice.chance(0.2) ? connectivity(site, services) : []),
    ...(dice.chance(0.08) ? ticket(site, services) : []),
  ];
  return { nodes, services, lines: lines.map((line) => line.replace(/ +/g, " ").trim()).filter(Boolean) };
}

function nodeLine({ dice, hasCapacities }: Site, node: string): string {
  const capacity = `utilization cpu=${dice.pick([8, 8, 16])} memory=${dice.pick([16384, 32768])}`;
  return `node ${node} ${hasCapacities ? capacity : ""}`;
}

function options({ dice, nodes, hasCapacities }: Site): string[] {
  const policies = nodes.length === 2 ? ["ignore"] : ["freeze", "freeze", "demote", "ignore"];
  const properties = [
    dice.maybe(0.35, `no-quorum-policy=${dice.pick(policies)}`),
    hasCapacities ? `placement-strategy=${dice.pick(["balanced", "balanced", "utilization", "minimal"])}` : "",
    dice.maybe(0.1, "start-failure-is-fatal=false"),
    dice.maybe(0.08, "priority-fencing-delay=15s"),
    dice.maybe(0.03, "shutdown-lock=true"),
  ];
  return [
    `property cluster-name=site ${properties.join(" ")}`,
    dice.maybe(0.65, `resource-default resource-stickiness=${dice.pick(["1", "100", "100", "1000", "INFINITY"])}`),
    dice.maybe(0.25, "resource-default migration-threshold=3", "resource-default migration-threshold=5000"),
    dice.maybe(0.3, "operation-default timeout=120s"),
  ];
}

function fencing({ dice, nodes }: Site): string[] {
  const monitor = "op monitor interval=60s";
  const shared = `primitive fence stonith:fence_vmware_rest params ip=vcenter ${monitor}`;
  const boards = nodes.flatMap((node) => [
    `primitive fence-${node} stonith:fence_ipmilan params ip=${node}-bmc pcmk_host_list=${node} ${monitor}`,
    `location fence-${node} on ${node} -INFINITY`,
  ]);
  const levels = nodes.flatMap((node) => [`fencing ${node} 1 fence-${node}`, `fencing ${node} 2 fence`]);
  const disk = `primitive fence stonith:fence_scsi provides=unfencing params devices=/dev/sdb ${monitor}`;
  const none = "property stonith-enabled=false";
  return dice.pick([
    [shared],
    [shared],
    [shared],
    boards,
    boards,
    boards,
    [shared, ...boards, ...levels],
    [disk],
    [none],
  ]);
}

function preferences({ dice, nodes }: Site, service: string, earlier: readonly string[]): string[] {
  const lines = [
    dice.maybe(0.35, `location ${service} on ${dice.pick(nodes)} ${dice.pick(["50", "100", "200", "INFINITY"])}`),
    dice.maybe(0.1, `location ${service} on ${dice.pick(nodes)} ${dice.pick(["25", "-100", "-INFINITY"])}`),
  ];
  if (earlier.length === 0) return lines;

  const other = dice.pick(earlier);
  const score = dice.pick(["INFINITY", "100", "-100", "-5000", "-INFINITY"]);
  return [
    ...lines,
    dice.maybe(0.15, `colocate ${service} with ${other} ${score}`),
    dice.maybe(
      0.15,
      `order ${other} then ${service} ${dice.maybe(0.5, "kind=Optional", "kind=Optional", "kind=Serialize")}`,
    ),
  ];
}

function connectivity({ dice }: Site, services: readonly string[]): string[] {
  const rules = ["pingd not_defined or pingd lt 1 -INFINITY", "pingd defined pingd"];
  return [
    "primitive ping ocf:pacemaker:ping params host_list=gateway multiplier=1000 op monitor interval=10s",
    "clone ping-clone of ping",
    ...services.map((service) => dice.maybe(0.7, ...rules.map((rule) => `location ${service} when ${rule}`))),
  ];
}

function ticket({ dice }: Site, services: readonly string[]): string[] {
  const policy = dice.pick(["stop", "stop", "demote", "fence", "freeze"]);
  const role = policy === "demote" ? "rsc-role=Promoted" : "";
  return [`ticket ${TICKET} granted`, `needs ${dice.pick(services)} ticket ${TICKET} loss-policy=${policy} ${role}`];
}
