// Checks the conversion of a Pacemaker cluster before anything is changed: what blocks the migration, what will behave
// differently, and what happens when each node is lost.

import { readServices, type Services, serviceId } from "../../../advice/forecast/services.ts";
import { someNames } from "../../../advice/forecast/wording.ts";
import { scheduleOptionsAt } from "../../../advice/schedule-options.ts";
import type { Simulation } from "../../../formats/simulate/report.ts";
import { parseXml } from "../../../formats/xml.ts";
import { childrenNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { listed } from "../../../model/values/wording.ts";
import { SystoleError } from "../../../os/errors.ts";
import type { Cluster } from "../../../services/scheduler/mod.ts";
import { readCluster } from "../../../services/scheduler/read.ts";
import { withoutPasswords } from "../convert/convert.ts";
import { Draft } from "../convert/draft.ts";
import { surveyedCorosync } from "../convert/node-file.ts";
import { remark } from "../convert/problems.ts";
import { clusterNodes } from "../convert/state.ts";
import { surveyedCib } from "../source/survey.ts";
import {
  blocking,
  type Conversion,
  difference,
  type FailoverMode,
  isBlocking,
  type MigrationNote,
  type Survey,
} from "../types.ts";
import { behaviourDifferences } from "./behaviour.ts";
import { type FailoverInput, type FailoverVerdict, failoverVerdict } from "./failover.ts";
import {
  comparePlans,
  type PacemakerPlanner,
  type PlanDifference,
  planWithPacemaker,
  planWithSystole,
} from "./plans.ts";

export interface PlanComparison {
  /** Systole's plan, such as "Move web (n1 -> n2)". */
  readonly actions: readonly string[];
  /** Absent if Pacemaker made no plan; a finding says why. */
  readonly differences?: readonly PlanDifference[];
}

export interface LossReport extends FailoverVerdict, PlanComparison {
  readonly node: string;
  /** The services that run, or are promoted, now but not afterwards, even if the failover works. */
  readonly down: readonly string[];
}

/** As `systole migrate check --json` prints it. It has no secrets. */
export interface CheckReport {
  readonly canMigrate: boolean;
  /** The node that has run the check. Everything but the CIB was read only there. */
  readonly node: string;
  readonly nodes: readonly string[];
  readonly mode: FailoverMode;
  readonly findings: readonly MigrationNote[];
  /** The plans for the present state, as if maintenance were off. */
  readonly now: PlanComparison;
  readonly losses: readonly LossReport[];
}

interface Trial extends PlanComparison {
  readonly simulation: Simulation;
  readonly findings: readonly MigrationNote[];
}

function withoutMaintenance(cib: Element, epochMs: number): Element {
  const draft = new Draft(cib, epochMs);
  draft.setProperty("maintenance-mode", undefined);
  return withChildren(cib, [...draft.cib.children, ...childrenNamed(cib, "status")]);
}

/**
 * Reports resources that a failed operation blocks. Failed operations are not carried over, so Systole would recover
 * those resources.
 */
function blockedFindings({ instances }: Cluster, { wasInMaintenance }: Conversion): MigrationNote[] {
  const blocked = instances.filter(({ facts }) => facts.some(({ failed }) => failed?.recovery === "block"));
  if (blocked.length === 0) return [];
  const text = `Has failed and is blocked: ${someNames(blocked.map(({ id }) => id))}. Systole would recover it. Repair it, and run "crm_resource --cleanup".`;
  return [(wasInMaintenance ? difference : blocking)("failure-blocked", text)];
}

function lostServices(before: Services, after: Services): string[] {
  return [...before.values()]
    .filter(({ id, running, promoted }) => {
      const then = after.get(id);
      return (running.size > 0 && !then?.running.size) || (promoted.size > 0 && !then?.promoted.size);
    })
    .map(({ id }) => id);
}

function actionText(verb: string, subject: string, detail: string): string {
  return detail === "" ? `${verb} ${subject}` : `${verb} ${subject} (${detail})`;
}

async function tryPlans(cib: Element, lost: string | undefined, epochMs: number, planner: PacemakerPlanner) {
  const simulation = planWithSystole(cib, lost, epochMs);
  const actions = (simulation.schedule?.summary ?? [])
    .filter(({ blocked }) => !blocked)
    .map(({ verb, subject, detail }) => actionText(verb, subject, detail));
  try {
    const differences = comparePlans(await planner(cib, lost), parseXml(simulation.graphXml()));
    return { simulation, actions, differences, findings: [] } satisfies Trial;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const findings = [difference("plans-not-compared", `The plans were not compared: ${error.message}`)];
    return { simulation, actions, findings } satisfies Trial;
  }
}

/** How many plans in a row are simulated. A stop may appear only in a later plan; clusters settle in far fewer. */
const MAX_SUCCESSIVE_PLANS = 5;

/** What happens to services in a plan and in those that follow from it, such as "stop web (n1)". */
function serviceActions(first: Simulation, services: Services, epochMs: number): string[] {
  const actions = new Set<string>();
  let simulation = first;
  for (let plans = 0; plans < MAX_SUCCESSIVE_PLANS; plans += 1) {
    const lines = (simulation.schedule?.summary ?? []).filter(
      ({ subject, blocked }) => !blocked && services.has(serviceId(services, subject)),
    );
    if (lines.length === 0) break;

    for (const { verb, subject, detail } of lines) actions.add(actionText(verb.toLowerCase(), subject, detail));
    simulation = planWithSystole(simulation.after, undefined, epochMs);
  }
  return [...actions];
}

/**
 * Reports what Systole would do to services once maintenance ends. The migration ends maintenance only if that is
 * nothing.
 */
function idleFindings(actions: readonly string[], { wasInMaintenance }: Conversion): MigrationNote[] {
  if (actions.length === 0) return [];

  const plan = `Out of maintenance, Systole would ${listed(actions)}.`;
  const remedy = "Wait until Pacemaker is idle. If Pacemaker does not plan the same, adapt the constraints.";
  return [wasInMaintenance ? difference("not-idle", plan) : blocking("not-idle", `${plan} ${remedy}`)];
}

/** The scheduler's problems, except those of the survey, which the conversion has reported already. */
function planFindings({ schedule }: Simulation, survey: Survey): MigrationNote[] {
  const surveyed = new Set(survey.problems.map(({ text }) => text));
  return (schedule?.problems ?? [])
    .filter(({ text }) => !surveyed.has(text))
    .map(({ code, text }) => remark(code, text));
}

function failoverInput(survey: Survey, conversion: Conversion, surveyed: Element): FailoverInput | undefined {
  const { nodeFile } = conversion;
  const { moment } = new Draft(surveyed, survey.epochMs);
  return nodeFile && { conversion, nodeFile, corosync: surveyedCorosync(survey), surveyed, moment };
}

function shown({ actions, differences }: Trial): PlanComparison {
  return differences === undefined ? { actions } : { actions, differences };
}

export async function checkMigration(
  survey: Survey,
  conversion: Conversion,
  planner: PacemakerPlanner = planWithPacemaker,
): Promise<CheckReport> {
  const { epochMs } = survey;
  const cib = withoutMaintenance(surveyedCib(survey), epochMs);
  const nodes = clusterNodes(cib).map(({ name }) => name);
  const cluster = readCluster(cib, scheduleOptionsAt(epochMs));
  const services = readServices(cluster);
  const input = failoverInput(survey, conversion, cib);

  const now: Trial = await tryPlans(cib, undefined, epochMs, planner);
  const findings = [
    ...conversion.findings,
    ...now.findings,
    ...idleFindings(serviceActions(now.simulation, services, epochMs), conversion),
    ...planFindings(now.simulation, survey),
  ];
  findings.push(...blockedFindings(cluster, conversion));
  if (input !== undefined) findings.push(...behaviourDifferences(input));

  const losses: LossReport[] = [];
  for (const node of nodes.length > 1 ? nodes : []) {
    const trial: Trial = await tryPlans(cib, node, epochMs, planner);
    const verdict = input ? failoverVerdict(input, node) : { canFailOver: false, text: "The nodes are not known." };
    const down = lostServices(services, readServices(readCluster(trial.simulation.after, scheduleOptionsAt(epochMs))));
    losses.push({ node, ...verdict, down, ...shown(trial) });

    findings.push(...trial.findings);
    // With the mode "none", the conversion has already reported what is missing.
    if (!verdict.canFailOver && conversion.mode !== "none")
      findings.push(blocking("no-failover", `If ${node} is lost, nothing fails over. ${verdict.text}`));
  }

  const distinct = [...new Map(withoutPasswords(findings, cib).map((finding) => [finding.text, finding])).values()];
  const { node } = survey;
  return {
    canMigrate: !distinct.some(isBlocking),
    node,
    nodes,
    mode: conversion.mode,
    findings: distinct,
    now: shown(now),
    losses,
  };
}
