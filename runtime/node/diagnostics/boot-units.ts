// Finds the systemd units that start by themselves although the cluster decides where their services run.

import type { Systemctl } from "../../../sdk/systemd/ordering.ts";
import { unitProperty } from "../../../sdk/systemd/properties.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { isUnmanagedBy } from "../../model/cib/resource-settings.ts";
import { unitNameOf } from "../../model/plugins/traits.ts";
import { runnableOn } from "../../model/records/preflight/targets.ts";
import { type Definition, definitionOn, primitivesById } from "../../model/records/preflight.ts";
import { untiedUnits } from "../../model/unit-dependencies.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import { familyFindings, familyOf, relationsOf, starterFindings, UNIT_NAME, unitReader } from "./unit-starters.ts";

/** Half of the findings that a health check may have. */
const MAX_UNITS = 512;

interface ServiceUnit {
  readonly resource: string;
  readonly name: string;
  /** The unit comes with the service's package, and the agent starts the service without it. */
  readonly isPackaged: boolean;
}

function unitsOf({ resource: { id: resource, config }, traits, parameters }: Definition): ServiceUnit[] {
  const managed = unitNameOf(config.attributes, traits, parameters);
  return [
    ...(managed === undefined ? [] : [{ resource, name: managed, isPackaged: false }]),
    ...(traits.packagedUnits?.split(" ") ?? []).map((name) => ({ resource, name, isPackaged: true })),
  ];
}

export async function bootFindings(systemctl: Systemctl, cib: Element, node: string): Promise<MachineResult[]> {
  const moment = momentNow();
  const all = [...primitivesById(configurationAt(cib, moment)).values()]
    // "lasting": a temporary ban, such as that of a move, does not exclude the node.
    .filter(runnableOn(cib, node, moment, "lasting"))
    .filter(({ meta, parent }) => !isUnmanagedBy(meta, "is-managed") && parent?.config.name !== "bundle")
    .flatMap((resource) => unitsOf(definitionOn(cib, resource, node, moment)));
  const units = all.filter(({ name }) => UNIT_NAME.test(name)).slice(0, MAX_UNITS);

  const read = unitReader(systemctl);
  const findingsOf = async ({ resource, name, isPackaged }: ServiceUnit): Promise<MachineResult[]> => {
    const family = await familyOf(read, name);
    if (family === undefined) return [];
    if (!isPackaged) {
      const untied = untiedUnits(cib, resource, await relationsOf(read, family), moment);
      const ofOthers = untied.map((finding): MachineResult => ({ code: "unit-untied", topic: "cluster", ...finding }));
      return [...(await familyFindings(read, family, resource)), ...ofOthers];
    }

    // A packaged unit that runs is either another instance, or a stray copy that the agent reports. Its parts may be
    // other instances too.
    const isRunning = unitProperty(family.main, "SubState") === "running";
    return isRunning ? [] : await starterFindings(read, { ...family, parts: [] }, resource);
  };

  // Several resources can have one cause.
  const findings = (await Promise.all(units.map(findingsOf))).flat();
  return [...new Map(findings.map((finding) => [finding.command, finding])).values()].slice(0, MAX_UNITS);
}
