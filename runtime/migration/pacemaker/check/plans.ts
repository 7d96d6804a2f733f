// Asks both schedulers for their plans on one CIB, and compares them.

import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { operationsOnlyIn, type PlanOperation, planDifferences } from "../../../formats/plan-equivalence.ts";
import { type Simulation, simulate } from "../../../formats/simulate/report.ts";
import { formatXml, parseXml } from "../../../formats/xml.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { SystoleError } from "../../../os/errors.ts";
import { md5Hex } from "../../../os/md5.ts";
import { localZone } from "../../../os/time-zone.ts";
import { runPacemakerTool } from "../source/pacemaker-tools.ts";

/** Resolves with a <transition_graph>. @throws SystoleError */
export type PacemakerPlanner = (cib: Element, lost: string | undefined) => Promise<Element>;

export const planWithPacemaker: PacemakerPlanner = async (cib, lost) => {
  // Only the owner can read this directory. That matters, because a graph has the parameters of resources.
  const directory = await mkdtemp(join(tmpdir(), "systole-plan-"));
  try {
    const graph = join(directory, "graph.xml");
    const args = ["--xml-pipe", "--run", "--save-graph", graph, ...(lost === undefined ? [] : ["--node-fail", lost])];
    const env = { CIB_shadow_dir: directory };
    const { code } = await runPacemakerTool("crm_simulate", args, { input: formatXml(cib), env });
    if (code !== 0) throw new SystoleError("pacemaker-unreachable", `crm_simulate ended with exit code ${code}.`);
    return parseXml(await readFile(graph, "utf8"));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
};

/** Computes Systole's plan, and also simulates it, so that `after` shows where the services end up. */
export function planWithSystole(cib: Element, lost: string | undefined, epochMs: number): Simulation {
  const tickets = { ticketsGranted: [], ticketsRevoked: [], ticketsStandby: [], ticketsActivated: [] };
  const nodes = { nodesUp: [], nodesDown: [], nodesFailed: lost === undefined ? [] : [lost] };
  return simulate(cib, {
    clockEpochSeconds: Math.floor(epochMs / 1_000),
    md5Hex,
    timeZone: localZone,
    injections: { ...nodes, ...tickets, operations: [] },
    plan: true,
    run: true,
    quiet: true,
  });
}

export interface PlanDifference {
  readonly code: "only-pacemaker" | "only-systole" | "attributes" | "order" | "deadlock" | "slower";
  /** For people. It never has the value of a parameter. */
  readonly text: string;
}

/** Describes an operation without its attributes, which may be passwords. */
function brief({ name, resource, node }: PlanOperation): string {
  return resource === "" ? `${name} of ${node}` : `${name} ${resource} on ${node}`;
}

function differingMeta(first: PlanOperation, second: PlanOperation): string[] {
  const names = new Set([...first.meta.keys(), ...second.meta.keys()]);
  return [...names].filter((name) => first.meta.get(name) !== second.meta.get(name)).sort();
}

export function comparePlans(ofPacemaker: Element, ofSystole: Element): PlanDifference[] {
  const { unordered, deadlock, slower } = planDifferences(ofPacemaker, ofSystole);
  const unmatched = operationsOnlyIn(ofSystole, ofPacemaker);

  const operations = operationsOnlyIn(ofPacemaker, ofSystole).map((operation): PlanDifference => {
    const { name, resource, node } = operation;
    const at = unmatched.findIndex(
      (other) => other.name === name && other.resource === resource && other.node === node,
    );
    const [counterpart] = at < 0 ? [] : unmatched.splice(at, 1);
    if (counterpart === undefined) return { code: "only-pacemaker", text: `Only Pacemaker plans: ${brief(operation)}` };
    const names = differingMeta(operation, counterpart).join(", ") || "parameters";
    return { code: "attributes", text: `Both plan ${brief(operation)}, but differ in: ${names}` };
  });
  const listed = (code: PlanDifference["code"], lead: string, items: readonly string[]): PlanDifference[] =>
    [...new Set(items)].map((item) => ({ code, text: `${lead}: ${item}` }));
  return [
    ...operations,
    ...listed("only-systole", "Only Systole plans", unmatched.map(brief)),
    ...listed("order", "Only Pacemaker orders", unordered),
    ...listed("deadlock", "Systole's plan cannot finish", deadlock),
    ...listed("slower", "Only Systole orders", slower),
  ];
}
