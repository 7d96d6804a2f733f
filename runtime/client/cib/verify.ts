// Verifies a CIB without a cluster: its grammar, constraints and agents, the programs that are missing here, and quorum.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { ProblemCode } from "../../kernel/error-codes.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import { serviceNameProblem } from "../../model/agent-names.ts";
import { capacityProblems } from "../../model/capacity.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { agentRefusal } from "../../model/fence-agents.ts";
import { isFenceAgent, KINDS } from "../../model/plugin-kinds.ts";
import { ignoredOptions } from "../../model/status/unused.ts";
import { quorumProblemsOfFile } from "../../model/two-nodes.ts";
import { type Problem, Problems } from "../../model/validate/problem.ts";
import { foundNamed, surveyConfiguration } from "../../model/validate/structure.ts";
import { validateCib } from "../../model/validate.ts";
import { ALERT_DIRECTORIES, isInAlertDirectory } from "../../node/config/config.ts";
import { AGENT_DIRECTORIES, FENCE_DIRECTORIES } from "../../os/paths.ts";
import {
  bundledManifest,
  checkUse,
  InstalledFenceAgents,
  needsPacemaker,
  OcfAgents,
  SYSTEM_PATHS,
} from "../../plugin-host/describing.ts";
import { votersText } from "../../services/controller/voters.ts";
import { uncarriedProblems } from "./carried-state.ts";
import { missingGrants } from "./missing-grants.ts";
import { schedulerProblems } from "./scheduler-problems.ts";

type Exists = (path: string) => boolean;

/** Source: systemd.unit(5), "Unit File Load Path". */
const UNIT_DIRECTORIES = [
  ...["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].map((root) => `${root}/systemd/system`),
  ...["transient", "generator.early", "generator", "generator.late"].map((name) => `/run/systemd/${name}`),
];
const UNIT_TYPE = /\.(service|socket|target|mount|automount|swap|path|timer|slice|scope|device)$/;

function hasUnit(name: string, exists: Exists): boolean {
  const unit = UNIT_TYPE.test(name) ? name : `${name}.service`;
  const template = unit.replace(/@.*(\.\w+)$/, "@$1");
  return UNIT_DIRECTORIES.some((directory) => exists(join(directory, unit)) || exists(join(directory, template)));
}

function missingService(agentClass: string, type: string, exists: Exists): string | undefined {
  const hasSystemd = exists(SYSTEM_PATHS.runtimeDirectory);
  const script = join(SYSTEM_PATHS.initScripts, type);
  if (agentClass === "systemd" || (agentClass === "service" && hasSystemd)) {
    // Without systemd, this machine is not one of the nodes.
    if (!hasSystemd || hasUnit(type, exists)) return undefined;
    return `systemd:${type} cannot run here: this machine has no such unit. Install it on each node.`;
  }
  if (exists(script)) return undefined;
  const remedy = hasUnit(type, exists) ? `Use systemd:${type}, which it has.` : "Install it on each node.";
  return `${agentClass}:${type} cannot run here: this machine has no ${script}. ${remedy}`;
}

function missingProgram(attributes: Element["attributes"], exists: Exists): string | undefined {
  const { class: agentClass = "", type = "" } = attributes;
  // Other checks report these.
  if ((serviceNameProblem(attributes) ?? needsPacemaker(attributes) ?? agentRefusal(type)) !== undefined)
    return undefined;
  if (["lsb", "systemd", "service"].includes(agentClass)) return missingService(agentClass, type, exists);
  if (
    agentClass !== "stonith" ||
    !isFenceAgent(type) ||
    FENCE_DIRECTORIES.some((directory) => exists(join(directory, type)))
  )
    return undefined;
  return `The fence agent ${type} cannot run here: it is not in ${FENCE_DIRECTORIES.join(", ")}. Install it on each node.`;
}

function unusableAlert(alert: Element, exists: Exists): string | undefined {
  const { path = "" } = alert.attributes;
  if (path === "" || KINDS.alert.usedBy(alert) !== undefined) return undefined;
  if (!isInAlertDirectory(path))
    return `The alert program ${path} runs only if "alertFolders" in each node's configuration has its directory. The default is ${ALERT_DIRECTORIES.join(", ")}.`;
  return exists(path)
    ? undefined
    : `The alert program ${path} cannot run here: this machine does not have it. Install it on each node.`;
}

/** All are warnings: the nodes may have what this machine lacks, and their quorum settings are not in the CIB. */
export function environmentProblems(cib: Element, exists: Exists = existsSync): Problem[] {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined) return [];
  const survey = surveyConfiguration(
    configuration,
    { parent: undefined, name: "cib", id: undefined },
    new Problems("errors"),
  );
  const problems = new Problems();
  for (const { element, place } of foundNamed(survey, "primitive", "template", "alert")) {
    const text = element.name === "alert" ? unusableAlert(element, exists) : missingProgram(element.attributes, exists);
    if (text !== undefined) problems.add("warning", "program-missing", place, text);
  }
  return [...quorumProblemsOfFile(configuration, votersText(cib) !== undefined), ...problems.list()];
}

export async function verifyCib(cib: Element): Promise<Problem<ProblemCode | EventCode>[]> {
  const validated = validateCib(cib);
  return [
    ...validated,
    ...schedulerProblems(cib, validated),
    ...capacityProblems(cib),
    ...(await unusable(cib)),
    ...environmentProblems(cib),
    ...uncarriedProblems(cib),
    ...(validated.some(({ severity }) => severity === "error") ? [] : await missingGrants(cib)),
    ...optionsWithoutEffect(cib),
  ];
}

function optionsWithoutEffect(cib: Element): Problem[] {
  const place = { element: "configuration", path: "/cib/configuration" };
  const texts = ignoredOptions(configurationAt(cib, lastWritten(cib)));
  return texts.map((text) => ({ severity: "warning", code: "unknown-option", ...place, text }));
}

/** Problems with the bundled plugins and with the agents of this machine. */
async function unusable(cib: Element): Promise<readonly Problem[]> {
  const configuration = childNamed(cib, "configuration");
  const installed = new OcfAgents(AGENT_DIRECTORIES, {});
  const fenceAgents = new InstalledFenceAgents(FENCE_DIRECTORIES);
  return configuration === undefined
    ? []
    : await checkUse(
        configuration,
        bundledManifest,
        (agent) => installed.lookup(agent),
        (type) => fenceAgents.lookup(type),
      );
}
