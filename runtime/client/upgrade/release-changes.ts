// Finds the changes since the previous release that concern this cluster, and that no other check shows.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { agentOf, readPrimitives } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import { AGENT_CHANGES } from "../../model/plugins/changed-agents.ts";
import { definitionOn } from "../../model/records/preflight.ts";
import { named } from "../../model/status/format.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { canFence, targetName } from "../../services/fencer/devices.ts";
import { activeServices, isLeftOn } from "../left-running.ts";
import { type UpgradeFinding, unchecked, warning } from "./types.ts";

export function releaseFindings({ cib, node }: StatusReport, { nodes }: ClusterStatus): UpgradeFinding[] {
  const machines = nodes.filter(({ kind }) => kind === "member" || kind === "remote").map(({ name }) => name);
  const findings = agentFindings(cib, node.name, machines);

  for (const { name, connection, maintenance } of nodes) {
    const owner = nodes.find((member) => member.name === connection?.owner);
    if (!owner?.maintenance || maintenance) continue;

    const text = `Under an upgraded coordinator, the maintenance of ${owner.name} does not extend to ${name}. To keep ${name} unmanaged, put it in maintenance too.`;
    findings.push(warning("maintenance-ends", text, commandLine("maintenance", "on", "--node", name)));
  }

  if (propertiesOf(cib, momentNow()).aclsEnforced) {
    const text =
      'Under 0.2.0, a user whose ACL covers one parameter can read any secret through a reference. Review the values that begin with "secret:".';
    findings.push(unchecked("secret-references", text, commandLine("cib", "query")));
  }
  return findings;
}

export function agentFindings(cib: Element, node: string, machines: readonly string[]): UpgradeFinding[] {
  const moment = momentNow();
  const primitives = readPrimitives(configurationAt(cib, moment));
  const active = activeServices(cib);

  return AGENT_CHANGES.flatMap(({ code, agent, applies, text }) => {
    const affected = primitives.filter((resource) => {
      if (!agent.test(agentOf(resource))) return false;

      const { parameters } = definitionOn(cib, resource, node, moment);
      const device = { settings: Object.fromEntries(parameters) };
      const targets = machines.filter((name) => canFence(device, name)).map((name) => targetName(device, name));
      return applies({ parameters, targets, isActive: isLeftOn(active, resource.id, node) });
    });
    return affected.length === 0 ? [] : unchecked(code, `${named(affected.map(({ id }) => id))}: ${text}`);
  });
}
