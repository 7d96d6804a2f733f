// Finds the systemd units that start at boot although the cluster decides where their services run.

import type { Systemctl } from "../../../sdk/systemd-ordering.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { traitValues } from "../../model/plugins/traits.ts";
import { runnableOn } from "../../model/preflight/targets.ts";
import { type Definition, definitionOn, primitivesById } from "../../model/records/preflight.ts";
import { parseBoolean } from "../../model/values/text.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Finding } from "../../protocol/peer/health-check.ts";
import { propertyOf } from "./own-unit.ts";

/** Half of the findings that a health check may have. */
const MAX_UNITS = 512;
/** Neither a pattern nor a template, for which systemctl would not print exactly one unit. */
const UNIT_NAME = /^[\w:.\\-]+(@[\w:\\-][\w:.\\-]*)?$/;

interface ServiceUnit {
  readonly resource: string;
  readonly name: string;
  /** The agent starts the service itself, without this unit. */
  readonly isPackaged: boolean;
}

function unitsOf({ resource: { id: resource, config }, traits, parameters }: Definition): ServiceUnit[] {
  const { class: agentClass = "", type = "" } = config.attributes;
  const isUnit = ["systemd", "service"].includes(agentClass);
  const managed = isUnit ? [type] : traitValues(traits, "unitParameter", parameters);
  return [
    ...managed.map((name) => ({ resource, name, isPackaged: false })),
    ...(traits.packagedUnits?.split(" ") ?? []).map((name) => ({ resource, name, isPackaged: true })),
  ];
}

export async function bootFindings(systemctl: Systemctl, cib: Element, node: string): Promise<Finding[]> {
  const moment = momentNow();
  const all = [...primitivesById(configurationAt(cib, moment)).values()]
    .filter(runnableOn(cib, node, moment, "lasting"))
    .filter(({ meta, parent }) => parseBoolean(meta.get("is-managed")) !== false && parent?.config.name !== "bundle")
    .flatMap((resource) => unitsOf(definitionOn(cib, resource, node, moment)));
  const units = all.filter(({ name }) => UNIT_NAME.test(name)).slice(0, MAX_UNITS);
  if (units.length === 0) return [];

  const shown = await systemctl([
    "show",
    "--property=Id,UnitFileState,SubState",
    "--",
    ...units.map(({ name }) => name),
  ]);
  const blocks = shown.split("\n\n");

  // By id, because a unit has aliases.
  const findings = new Map<string, Finding>();
  for (const [index, { resource, isPackaged }] of units.entries()) {
    const value = (property: string) => propertyOf(blocks[index] ?? "", property);
    // A packaged unit that runs is either another instance, or a stray copy that the agent reports.
    if (value("UnitFileState") !== "enabled" || (isPackaged && value("SubState") === "running")) continue;

    const unit = value("Id");
    const text = `${unit} starts at boot, so the service of ${resource} can run outside the cluster's control, or on two nodes. Disable the unit.`;
    findings.set(unit, { topic: "cluster", text, command: `systemctl disable ${unit}` });
  }
  return [...findings.values()];
}
