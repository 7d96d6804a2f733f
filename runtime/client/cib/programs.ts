// Finds the units, scripts and programs of a configuration that this machine lacks.

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { serviceNameProblem } from "../../model/agent-names.ts";
import { agentRefusal } from "../../model/fence-agents.ts";
import { isFenceAgent, KINDS } from "../../model/plugin-kinds.ts";
import { type Diagnostic, Diagnostics } from "../../model/validate/diagnostic.ts";
import { foundNamed, surveyCib } from "../../model/validate/structure.ts";
import { ALERT_DIRECTORIES, isInAlertDirectory } from "../../node/config/config.ts";
import { FENCE_DIRECTORIES } from "../../os/paths.ts";
import { needsPacemaker, SYSTEM_PATHS } from "../../plugin-host/describing.ts";

export type Exists = (path: string) => boolean;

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
    // A machine without systemd is not one of the nodes, so its lack of the unit means nothing.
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

/**
 * The programs that `cib` needs and this machine lacks. All are warnings: the nodes may have what this machine lacks.
 */
export function missingPrograms(cib: Element, exists: Exists = existsSync): Diagnostic[] {
  return missingIn(cib, (element) =>
    element.name === "alert" ? unusableAlert(element, exists) : missingProgram(element.attributes, exists),
  );
}

/** Like `missingPrograms`, but without fence agents and alert programs, which a running node finds more reliably. */
export function missingServices(cib: Element): Diagnostic[] {
  return missingIn(cib, ({ attributes }) =>
    attributes["class"] === "stonith" ? undefined : missingProgram(attributes, existsSync),
  );
}

function missingIn(cib: Element, check: (element: Element) => string | undefined): Diagnostic[] {
  const problems = new Diagnostics();
  for (const { element, place } of foundNamed(surveyCib(cib), "primitive", "template", "alert")) {
    const text = check(element);
    if (text !== undefined) problems.add("warning", "program-missing", place, text);
  }
  return problems.list();
}
