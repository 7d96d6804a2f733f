// Finds whether the connected node would start with this release, and could manage its services again.

import { machineProblem } from "../../advice/checks/machines.ts";
import type { Problem } from "../../advice/problem.ts";
import { errorProblem, problem } from "../../advice/table.ts";
import { childNamed, element } from "../../kernel/cib/element.ts";
import { FEATURES } from "../../kernel/release.ts";
import { readPluginLock } from "../../model/records/plugin-lock.ts";
import { loadConfig } from "../../node/config/config.ts";
import { checkNodeConfig } from "../../node/config/plugin-check.ts";
import { checkMachine } from "../../node/diagnostics/health-check.ts";
import { SystoleError } from "../../os/errors.ts";
import type { FoundPlugin } from "../../plugin-host/describing.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { agentDiagnostics } from "../change/agent-check.ts";
import { missingServices } from "../cib/programs.ts";
import type { Connection } from "../connection.ts";
import { activeServices, isLeftOn } from "../left-running.ts";

export async function restartProblems(connection: Connection, report: StatusReport, file: string): Promise<Problem[]> {
  const problems = await missingAgents(connection, report);

  try {
    const config = loadConfig(file);
    if (config.self.name !== report.node.name || config.cluster !== report.cluster) {
      const text = `${file} is for node ${config.self.name} of cluster ${config.cluster}. Name the file of ${report.node.name} with --config.`;
      return [...problems, problem("config-of-other-node", text)];
    }

    for (const result of await checkMachine(config, report.cib))
      problems.push(machineProblem(report.node.name, result));
    const { plugins } = await checkNodeConfig(config, readPluginLock(report.cib).plugins);
    if (report.node.featureLevel < FEATURES.strictPlugins) problems.push(...plugins.flatMap(becomesStrict));
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    problems.push(errorProblem(error.code, error.message));
  }
  return problems;
}

/** A node bundles the plugins of its file at each start, so the upgrade itself makes them strict. */
function becomesStrict({ name, file, manifest }: FoundPlugin): Problem[] {
  if (manifest?.strict !== "implied") return [];
  const text = `The plugin ${name} (${file}) will be strict from this node's next start: what it now ignores, such as an unsupported option or the removal of a missing file, will throw. A node whose stop throws is fenced. Check its code against "Lax plugins" in docs/reference/standard-apis.md. To confirm that, set "strict: true" in its definition.`;
  return [problem("becomes-strict", text, name)];
}

async function missingAgents(connection: Connection, { cib, node }: StatusReport): Promise<Problem[]> {
  const diagnostics = await agentDiagnostics(connection, childNamed(cib, "configuration") ?? element("configuration"));
  const active = activeServices(cib);
  return [...diagnostics.filter(({ code }) => code === "plugin-missing"), ...missingServices(cib)]
    .filter(({ id = "" }) => isLeftOn(active, id, node.name))
    .map(({ code, id, text }) =>
      errorProblem(code, `After a restart, this node could not monitor or stop ${id}. ${text}`),
    );
}
