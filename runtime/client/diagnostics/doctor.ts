// Collects all facts about a cluster, and lists its problems.

import { type Facts, problemsIn } from "../../advice/checks/all.ts";
import { configurationDiagnostics } from "../../advice/checks/configuration/list.ts";
import { type MachineAnswers, machineProblem } from "../../advice/checks/machines.ts";
import { readinessOf } from "../../advice/forecast/fencing-readiness.ts";
import { needsAction, type Problem, problemParagraph } from "../../advice/problem.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { problem, rulesOf } from "../../advice/table.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { capacityProblems } from "../../model/capacity.ts";
import type { Readiness } from "../../model/status/readiness-schema.ts";
import { type Diagnostic, UNPLACED } from "../../model/validate/diagnostic.ts";
import { loadConfig } from "../../node/config/config.ts";
import { readKeyFile } from "../../node/config/key.ts";
import { checkMachine } from "../../node/diagnostics/health-check.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { ReceivedResult } from "../../protocol/peer/health-check.ts";
import { agentDiagnostics } from "../change/agent-check.ts";
import type { Connection } from "../connection.ts";
import { readFencingBoard } from "../fencing.ts";
import { readStatus, withAssessment } from "../read-status.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";

/** A problem that needs action, with the node on which to run its command. */
export interface NodeFinding extends ReceivedResult {
  readonly node: string;
}

export interface Checkup {
  readonly problems: readonly Problem[];
  /** Those of the problems that need action. */
  readonly findings: readonly NodeFinding[];
  readonly readiness?: Readiness | undefined;
}

export async function checkHealth(connection: Connection): Promise<readonly NodeFinding[]> {
  return (await checkup(connection)).findings;
}

/** Runs all checks. `readsDevices` includes the fence devices, which takes up to a minute if a device hangs. */
export async function checkup(connection: Connection, { readsDevices = true } = {}): Promise<Checkup> {
  // The nodes' checks come first, because they renew the preflight results that the assessment reads.
  const [{ nodes: machines }, board] = await Promise.all([
    connection.call("checkup", { asksScripts: true }, { timeoutMs: CHECKUP_TIMEOUT_MS }),
    readsDevices ? boardOf(connection) : undefined,
  ]);

  // Wait for the assessment only after the fence devices are read, because a changed reading outdates it.
  await withAssessment(connection, await readStatus(connection, CHECKUP_TIMEOUT_MS));
  const report = await connection.call("status", {}, { timeoutMs: CHECKUP_TIMEOUT_MS });
  const diagnostics = await diagnosticsOf(connection, report.cib);
  const devices = board && readinessOf(board, report);
  return checkupOf({ report, status: statusOfReport(report), machines, devices, diagnostics });
}

async function boardOf(connection: Connection) {
  const { fencing } = await readStatus(connection, CHECKUP_TIMEOUT_MS);
  return fencing.enabled && fencing.devices > 0 ? await readFencingBoard(connection) : undefined;
}

/** The problems of the configuration. If the check of agents fails, that is one more warning and hides no others. */
async function diagnosticsOf(connection: Connection, cib: Element): Promise<Diagnostic<string>[]> {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined) return [];

  const ofAgents = await agentDiagnostics(connection, configuration).catch((error: unknown) => {
    if (!(error instanceof SystoleError)) throw error;
    const text = `The check of agents and parameters was skipped: ${error.message}`;
    return [{ severity: "warning", code: error.code, ...UNPLACED, text } as const];
  });
  return [...(await configurationDiagnostics(cib, momentNow())), ...capacityProblems(cib), ...ofAgents];
}

function checkupOf(facts: Facts): Checkup {
  const { node, readiness } = facts.report;

  // Until the assessment is current, the cluster has not settled, so a transient problem is benign: a stopped service
  // may be about to start.
  const isPassing = (found: Problem) => readiness?.isCurrent !== true && rulesOf(found).isTransient;
  const problems = problemsIn(facts).map((found): Problem => (isPassing(found) ? { ...found, isBenign: true } : found));
  return { problems, findings: findingsOf(problems, node.name), readiness };
}

function findingsOf(problems: readonly Problem[], localNode: string): NodeFinding[] {
  return problems.filter(needsAction).map((found) => {
    const { code, node = localNode, topic = "cluster", command = "systole status" } = found;
    return { node, topic, text: problemParagraph(found), command, code };
  });
}

export function healthFindings(report: StatusReport, machines: MachineAnswers): readonly NodeFinding[] {
  return checkupOf({ report, status: statusOfReport(report), machines }).findings;
}

/** Checks the configuration `file` and this machine while no node runs. `cause` is the error from connecting. */
export async function checkupOffline(cause: Error, file: string): Promise<Checkup> {
  const problems = await offlineProblems(cause, file);
  return { problems, findings: findingsOf(problems, "this machine") };
}

async function offlineProblems(cause: Error, file: string): Promise<Problem[]> {
  try {
    const config = loadConfig(file);
    readKeyFile(config.keyFile);

    const node = config.self.name;
    const results = await checkMachine(config, element("cib"));
    return [
      problem("node-not-running", node, cause.message, "systemctl start systole"),
      ...results.map((result) => machineProblem(node, result)),
    ];
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return [problem("node-not-running", undefined, error.message, `systole node --check ${file}`)];
  }
}
