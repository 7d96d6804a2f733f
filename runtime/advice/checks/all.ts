// Finds all problems of a cluster, by running every check for which the caller has collected the facts. `doctor`
// collects all facts, so it lists whatever any other command reports. See docs/internals/problems.md.

import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { Diagnostic } from "../../model/validate/diagnostic.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { NodeReadiness } from "../forecast/fencing-readiness.ts";
import { merged, needsAction, type Problem } from "../problem.ts";
import { vetoesIn } from "../standbys/vetoes.ts";
import { statusOfReport } from "../status/status-of-report.ts";
import { FENCE_RISKS, FENCING } from "../table/fencing.ts";
import { faultProblem, isKeyOf, problem } from "../table.ts";
import { diagnosticProblems } from "./configuration/diagnostics.ts";
import { harmlessSettings } from "./configuration/unused.ts";
import { comingBindings } from "./data-bindings.ts";
import { differenceProblems, unprovenServices } from "./evidence.ts";
import { deviceProblems, fencingRisks } from "./fencing.ts";
import { type MachineAnswers, machineProblems } from "./machines.ts";
import { problemsOf } from "./status.ts";

export interface Facts {
  readonly report: StatusReport;
  /** The status that is derived from `report`. */
  readonly status: ClusterStatus;
  /** What each member has just found on its machine. */
  readonly machines?: MachineAnswers | undefined;
  /** What the fence devices have just read. */
  readonly devices?: readonly NodeReadiness[] | undefined;
  /** What the validation, the scheduler and the agents make of the configuration. */
  readonly diagnostics?: readonly Diagnostic<string>[] | undefined;
}

/**
 * Lists the problems that the facts show. If two checks find the same problem, the check with the more recent facts
 * comes first in `merged`, so its wording is kept.
 */
export function problemsIn({ report, status, machines, devices = [], diagnostics = [] }: Facts): Problem[] {
  const moment = momentAt(report.epochMs, localZone);
  const ofStatus = problemsOf(status);
  const harmless = harmlessSettings(configurationAt(report.cib, moment));

  // Vetoes and some faults of the readiness assessment reach the status only after they have lasted for a minute. An
  // operator who asks gets them at once.
  const vetoes = vetoesIn(report.cib).map(({ fault }) => faultProblem(fault));
  const unconfirmed = status.readiness?.unconfirmed?.map(faultProblem) ?? [];

  // A drill is suggested only if the cluster is out of maintenance, and nothing needs repair.
  const mayDrill = !status.maintenance && !ofStatus.some(needsAction);
  return merged(
    machines === undefined ? [] : machineProblems(report, status, machines),
    vetoes,
    [...ofStatus, ...unconfirmed, ...harmless.map((text) => problem("setting-harmless", text))],
    deviceProblems(status, devices),
    diagnosticProblems(report.cib, diagnostics),
    fencingRisks(report),
    comingBindings(report, moment),
    differenceProblems(status.readiness?.evidence?.differences ?? []),
    mayDrill ? unprovenServices(report.cib, status, moment) : [],
  );
}

/** The problems that concern fencing. `devices`: what the fence devices have just read. */
export function fencingProblems(report: StatusReport, devices: readonly NodeReadiness[]): Problem[] {
  const problems = problemsIn({ report, status: statusOfReport(report), devices });
  return problems.filter(({ code }) => code === "fence-device" || isKeyOf(FENCING, code) || isKeyOf(FENCE_RISKS, code));
}
